# A server for real sites, without simulated ones. docs/containers.md explains it.
#   export COMPOSE_FILE=deploy/compose/server.yml EDGELOG_HOST=log.example.org
#   docker compose up --build --detach --wait
#   docker compose exec server edgelog agent invite site-1
name: edgelog-server

services:
  server:
    image: edgelog
    build: ../..
    init: true
    restart: unless-stopped
    user: root  # Each service then runs as a user of its own.
    # The ports are those of an installed server, and the broker sees each client's own address.
    network_mode: host
    entrypoint: ["/opt/edgelog/deploy/compose/server.py"]
    working_dir: /
    environment:
      EDGELOG_HOST: ${EDGELOG_HOST:?set it to the name under which sites reach this machine}
      SVDIR: /run/edgelog-services
    ulimits: {nofile: "${EDGELOG_OPEN_FILES:-65536}"}
    stop_grace_period: 1m
    volumes: ["settings:/etc/edgelog", "data:/var/lib/edgelog"]
    healthcheck:
      test: ["CMD", "sh", "/opt/edgelog/deploy/compose/healthy.sh", "http://127.0.0.1:9292/readyz", "http://127.0.0.1:9392/readyz", "http://127.0.0.1:9443/readyz", "http://127.0.0.1:8090/readyz"]
      interval: 10s
      timeout: 20s
      start_period: 2m
      retries: 3

volumes:
  settings:
  data:
