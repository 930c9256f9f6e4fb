# The whole way of an event in containers: docker compose up --build
# The console: https://127.0.0.1:8090/, with a self-signed certificate. Its token: docker compose exec console cat events.token
# Or look with: docker compose exec broker edgelog consume doors --follow
# From this machine: 127.0.0.1:9092, with "127.0.0.1 broker broker-2 broker-3" in /etc/hosts, since these are the names
# that clients are given.
# Three nodes of Apache Kafka as the log instead, for a fleet that outgrows ours:
#   EDGELOG_LOG=kafka:9192,kafka-2:9193,kafka-3:9194 docker compose --profile kafka up --build
# The same commands run without containers in tests/deploy/compose_test.py.

x-edgelog: &edgelog
  image: edgelog
  build: .
  init: true
  restart: unless-stopped
  mem_limit: 128m

# Any one of the three brokers may die. Each has a port of its own, so that this machine reaches all of them.
x-cluster: &cluster "1=broker:9192,2=broker-2:9192,3=broker-3:9192"
x-log: &log "${EDGELOG_LOG:-broker:9092,broker-2:9093,broker-3:9094}"
x-broker: &broker
  <<: *edgelog
  mem_limit: 512m
  healthcheck:
    test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "http://127.0.0.1:9292/readyz"]
    interval: 5s
    timeout: 5s
    retries: 5

# What an acknowledgement needs there to survive the loss of a machine: docs/protocol.md. The gateway creates its topics
# with the rest.
x-apache-settings: &apache-settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9292,2@kafka-2:9292,3@kafka-3:9292
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 2
  KAFKA_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS: 9223372036854775807
  KAFKA_PRODUCER_ID_EXPIRATION_MS: 2147483647
  KAFKA_HEAP_OPTS: -Xms512m -Xmx512m
x-apache: &apache
  image: apache/kafka:4.3.0
  profiles: [kafka]
  restart: unless-stopped
  mem_limit: 1g

# A site's Mosquitto. Each site has a network of its own, on which this one is called "site" and the agent "agent".
x-site: &site
  <<: *edgelog
  command: ["sh", "-c", "python3 /opt/edgelog/deploy/mosquitto.py site --dir /site --host 0.0.0.0 --port 1883 --users agent,devices && exec mosquitto -c /site/mosquitto.conf"]
  healthcheck:
    test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "tcp://127.0.0.1:1883"]
    interval: 5s
    timeout: 5s
    retries: 5

x-agent-health: &agent-health
  test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "http://127.0.0.1:9500/healthz"]
  interval: 5s
  timeout: 5s
  retries: 5

x-devices-health: &devices-health
  test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "http://127.0.0.1:9600/healthz"]
  interval: 5s
  timeout: 5s
  retries: 5

services:
  # Between agents and gateway. Makes the passwords the first time; they stay in the volume.
  mqtt:
    <<: *edgelog
    command: ["sh", "-c", "python3 /opt/edgelog/deploy/mosquitto.py cloud --dir /secrets --host 0.0.0.0 --port 1883 --agents house-1,house-2,house-3 && exec mosquitto -c /secrets/mosquitto.conf"]
    volumes: ["secrets:/secrets"]
    healthcheck:
      test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "tcp://127.0.0.1:1883"]
      interval: 5s
      timeout: 5s
      retries: 5

  broker:
    <<: *broker
    ports: ["127.0.0.1:9092:9092"]
    command: ["sh", "/opt/edgelog/deploy/compose/broker.sh", "/data", "/secrets/cluster", *cluster , "--node", "1", "--listen", "0.0.0.0:9092", "--advertised", "broker:9092", "--admin", "127.0.0.1:9292"]
    volumes: ["broker:/data", "secrets:/secrets"]

  broker-2:
    <<: *broker
    ports: ["127.0.0.1:9093:9093"]
    command: ["sh", "/opt/edgelog/deploy/compose/broker.sh", "/data", "/secrets/cluster", *cluster , "--node", "2", "--listen", "0.0.0.0:9093", "--advertised", "broker-2:9093", "--admin", "127.0.0.1:9292"]
    volumes: ["broker-2:/data", "secrets:/secrets"]

  broker-3:
    <<: *broker
    ports: ["127.0.0.1:9094:9094"]
    command: ["sh", "/opt/edgelog/deploy/compose/broker.sh", "/data", "/secrets/cluster", *cluster , "--node", "3", "--listen", "0.0.0.0:9094", "--advertised", "broker-3:9094", "--admin", "127.0.0.1:9292"]
    volumes: ["broker-3:/data", "secrets:/secrets"]

  kafka:
    <<: *apache
    ports: ["127.0.0.1:9192:9192"]
    environment:
      <<: *apache-settings
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9192,CONTROLLER://0.0.0.0:9292
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9192
    volumes: ["kafka:/var/lib/kafka/data"]
    healthcheck: {test: ["CMD", "nc", "-z", "127.0.0.1", "9192"], interval: 5s, timeout: 5s, retries: 12}

  kafka-2:
    <<: *apache
    ports: ["127.0.0.1:9193:9193"]
    environment:
      <<: *apache-settings
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9193,CONTROLLER://0.0.0.0:9292
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:9193
    volumes: ["kafka-2:/var/lib/kafka/data"]
    healthcheck: {test: ["CMD", "nc", "-z", "127.0.0.1", "9193"], interval: 5s, timeout: 5s, retries: 12}

  kafka-3:
    <<: *apache
    ports: ["127.0.0.1:9194:9194"]
    environment:
      <<: *apache-settings
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9194,CONTROLLER://0.0.0.0:9292
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:9194
    volumes: ["kafka-3:/var/lib/kafka/data"]
    healthcheck: {test: ["CMD", "nc", "-z", "127.0.0.1", "9194"], interval: 5s, timeout: 5s, retries: 12}

  gateway:
    <<: *edgelog
    command: ["edgelog-gateway", "--brokers", *log , "--mqtt", "mqtt:1883", "--user", "gateway", "--password-file", "/secrets/gateway.password", "--admin", "127.0.0.1:9392", "--topics", "doors:3,climate:3,*"]
    depends_on:
      mqtt: {condition: service_healthy}
      broker: {condition: service_healthy}
    volumes: ["secrets:/secrets:ro"]
    healthcheck:
      test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "http://127.0.0.1:9392/readyz"]
      interval: 5s
      timeout: 5s
      retries: 5

  console:
    <<: *edgelog
    ports: ["127.0.0.1:8090:8090"]
    command: ["sh", "/opt/edgelog/deploy/compose/console.sh", "/data", "--brokers", *log , "--listen", "0.0.0.0:8090", "--workers", "streams:9500"]
    volumes: ["console:/data"]
    healthcheck:
      test: ["CMD", "env", "SSL_CERT_FILE=/data/console.pem", "python3", "/opt/edgelog/deploy/healthy.py", "https://127.0.0.1:8090/readyz"]
      interval: 5s
      timeout: 5s
      retries: 5

  # Three sites: each a Mosquitto, an agent in front of it, and devices that connect to the agent. Those of the first
  # keep an event until the agent confirms it, the others until MQTT acknowledges it.
  site-1:
    <<: *site
    networks: {site-1: {aliases: [site]}}
    volumes: ["site-1:/site"]
  agent-1:
    <<: *edgelog
    command: ["edgelog-agent", "--config", "/opt/edgelog/deploy/compose/agent.toml", "--id", "house-1", "--uplink-host", "mqtt", "--uplink-port", "1883", "--uplink-user", "house-1", "--uplink-password-file", "/secrets/house-1.password"]
    networks: {default: {}, site-1: {aliases: [agent]}}
    depends_on: {mqtt: {condition: service_healthy}, site-1: {condition: service_healthy}}
    volumes: ["agent-1:/data", "secrets:/secrets:ro", "site-1:/site:ro"]
    healthcheck: *agent-health
  devices-1:
    <<: *edgelog
    command: ["edgelog-firmware-sim", "--config", "/opt/edgelog/profiles/office.toml", "--mqtt", "agent:1883", "--user", "devices", "--password-file", "/site/devices.password", "--seed", "1", "--duration", "365d", "--speed", "10", "--admin", "127.0.0.1:9600"]
    networks: [site-1]
    volumes: ["site-1:/site:ro"]
    depends_on: {agent-1: {condition: service_healthy}}
    healthcheck: *devices-health

  site-2:
    <<: *site
    networks: {site-2: {aliases: [site]}}
    volumes: ["site-2:/site"]
  agent-2:
    <<: *edgelog
    command: ["edgelog-agent", "--config", "/opt/edgelog/deploy/compose/agent.toml", "--id", "house-2", "--uplink-host", "mqtt", "--uplink-port", "1883", "--uplink-user", "house-2", "--uplink-password-file", "/secrets/house-2.password"]
    networks: {default: {}, site-2: {aliases: [agent]}}
    depends_on: {mqtt: {condition: service_healthy}, site-2: {condition: service_healthy}}
    volumes: ["agent-2:/data", "secrets:/secrets:ro", "site-2:/site:ro"]
    healthcheck: *agent-health
  devices-2:
    <<: *edgelog
    command: ["edgelog-firmware-sim", "--config", "/opt/edgelog/profiles/office.toml", "--mqtt", "agent:1883", "--user", "devices", "--password-file", "/site/devices.password", "--kind", "numbered", "--seed", "2", "--duration", "365d", "--speed", "10", "--admin", "127.0.0.1:9600"]
    networks: [site-2]
    volumes: ["site-2:/site:ro"]
    depends_on: {agent-2: {condition: service_healthy}}
    healthcheck: *devices-health

  site-3:
    <<: *site
    networks: {site-3: {aliases: [site]}}
    volumes: ["site-3:/site"]
  agent-3:
    <<: *edgelog
    command: ["edgelog-agent", "--config", "/opt/edgelog/deploy/compose/agent.toml", "--id", "house-3", "--uplink-host", "mqtt", "--uplink-port", "1883", "--uplink-user", "house-3", "--uplink-password-file", "/secrets/house-3.password"]
    networks: {default: {}, site-3: {aliases: [agent]}}
    depends_on: {mqtt: {condition: service_healthy}, site-3: {condition: service_healthy}}
    volumes: ["agent-3:/data", "secrets:/secrets:ro", "site-3:/site:ro"]
    healthcheck: *agent-health
  devices-3:
    <<: *edgelog
    command: ["edgelog-firmware-sim", "--config", "/opt/edgelog/profiles/office.toml", "--mqtt", "agent:1883", "--user", "devices", "--password-file", "/site/devices.password", "--kind", "numbered", "--seed", "3", "--duration", "365d", "--speed", "10", "--admin", "127.0.0.1:9600"]
    networks: [site-3]
    volumes: ["site-3:/site:ro"]
    depends_on: {agent-3: {condition: service_healthy}}
    healthcheck: *devices-health

  # Runs examples/queries; to run your own, mount a directory over it.
  streams:
    <<: *edgelog
    mem_limit: 512m
    command: ["edgelog-streams", "--brokers", *log , "--queries", "/opt/edgelog/examples/queries", "--data", "/data", "--admin", "0.0.0.0:9500"]
    depends_on: {gateway: {condition: service_healthy}}
    healthcheck:
      test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "http://127.0.0.1:9500/readyz"]
      interval: 5s
      timeout: 5s
      retries: 12

  # Plain Kafka clients, topic to topic.
  overheating:
    <<: *edgelog
    command: ["overheating", *log , "climate", "alarms"]
    depends_on: {gateway: {condition: service_healthy}}
    healthcheck:
      test: ["CMD", "python3", "/opt/edgelog/deploy/healthy.py", "group://${EDGELOG_LOG:-broker:9092,broker-2:9093,broker-3:9094}/overheating"]
      interval: 10s
      timeout: 5s
      retries: 5
  who-is-in:
    <<: *edgelog
    command: ["python3", "/opt/edgelog/examples/who_is_in.py", "--kafka", *log , "--from", "doors", "--to", "building"]
    depends_on: {gateway: {condition: service_healthy}}
    # In no group, since its own topic tells it where it was: from outside, only that it reaches the log can be asked.
    healthcheck:
      test: ["CMD", "kcat", "-b", *log , "-L", "-t", "building"]
      interval: 10s
      timeout: 5s
      retries: 5

networks:
  site-1:
  site-2:
  site-3:

volumes:
  secrets:
  console:
  broker:
  broker-2:
  broker-3:
  kafka:
  kafka-2:
  kafka-3:
  site-1:
  site-2:
  site-3:
  agent-1:
  agent-2:
  agent-3:
