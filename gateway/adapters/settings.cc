#include "gateway/adapters/settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/net/tls_context.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

constexpr std::int64_t site_rate_min = 1024;

constexpr const char* kafka_sample = R"toml(# [kafka]                                  # how to reach the brokers
# "security.protocol" = "sasl_ssl"         # or plaintext, ssl, sasl_plaintext
# "ssl.ca.location" = "/etc/edgelog/kafka-ca.pem"    # default: the system's CAs
# "ssl.certificate.location" = "/etc/edgelog/gateway-kafka.pem"    # if the brokers require one
# "ssl.key.location" = "/etc/edgelog/gateway-kafka.key"
# "sasl.mechanism" = "SCRAM-SHA-512"       # or SCRAM-SHA-256, PLAIN
# "sasl.username" = "gateway"
# "sasl.password_file" = "/etc/edgelog/gateway.kafka-password"
)toml";

Status resolve_security(GatewayConfig& config) {
  if (!config.kafka_config.empty()) TRY(config::read_kafka_file(config.kafka_config, config.kafka));
  auto security = io::read_kafka_security(config.kafka);
  if (!security) return security.error();
  config.security = std::move(*security);
  return Ok{};
}

void describe_security(config::Settings& settings, GatewayConfig& config) {
  settings.add("kafka_config", config.kafka_config, "a TOML file whose [kafka] table has TLS and login for the brokers",
               "programs can share one; its properties replace those of the gateway's own [kafka] table");
  settings.nested(kafka_sample, [&config](const config::Table& root) {
    return config::read_kafka(root.table("kafka"), config.kafka);
  });
}

Status bad(const char* key, const Error& error) { return Error{Code::invalid, fmt::format("{}: {}", key, error.what)}; }

Status read_brokers(const char* key, const std::vector<std::string>& brokers, std::vector<Address>& to) {
  to.clear();
  for (const std::string& broker : brokers) {
    const auto endpoint = config::parse_endpoint(broker);
    if (!endpoint)
      return Error{Code::invalid, fmt::format("{}: expected {}, got \"{}\"", key, endpoint.error().what, broker)};
    to.push_back({endpoint->host, endpoint->port});
  }
  return Ok{};
}

Status resolve_move(GatewayConfig& config) {
  config.bridge.generation = {static_cast<std::int32_t>(config.log_generation)};
  TRY(read_brokers("former_brokers", config.former_brokers, config.former_bootstrap));
  if (!config.former_brokers.empty() && config.log_generation == 0)
    return Error{Code::invalid, "log_generation: expected one more than the former log's gateways have: 1 at first"};
  if (std::ranges::find_first_of(config.former_brokers, config.brokers) != config.former_brokers.end())
    return Error{Code::invalid, "former_brokers: expected other addresses than those in brokers"};
  config::KafkaProperties properties;
  if (!config.former_kafka_config.empty()) TRY(config::read_kafka_file(config.former_kafka_config, properties));
  auto security = io::read_kafka_security(properties);
  if (!security) return bad("former_kafka_config", security.error());
  config.former_security = std::move(*security);
  return Ok{};
}

void describe_move(config::Settings& settings, GatewayConfig& config) {
  settings
      .add("log_generation", config.log_generation, "how often the fleet has moved to another log; never lower it",
           "none yet: see docs/install/moving-to-kafka.md")
      .range = {0, Generation::last};
  settings.add("former_brokers", config.former_brokers, "host:port of brokers of the log that the fleet moves from",
               "only during a move: agents look there for events that were not acknowledged");
  settings.add("former_kafka_config", config.former_kafka_config, "as kafka_config, for former_brokers",
               "neither TLS nor a login");
}

// The log forgets producers with their records, and what is older than half of that needs a look.
Status read_retention(const std::string& text, Duration& to) {
  const auto age = text == "unlimited" ? unlimited_retention : config::parse_duration(text);
  if (!age || (*age < seconds(1) && *age != unlimited_retention) || *age > seconds(36'500LL * 86'400))
    return Error{Code::invalid,
                 fmt::format("retention: expected a duration from 1s to 36500d, or unlimited, got \"{}\"", text)};
  to = *age;
  return Ok{};
}

Status read_topics(GatewayConfig& config) {
  auto& rules = config.bridge.topics.rules;
  rules.clear();
  for (const std::string& text : config.topics) {
    const auto off = [&](const std::string& why) {
      return Error{Code::invalid, fmt::format("topics: \"{}\": {}", text, why)};
    };
    auto rule = parse_topic_rule(text);
    if (!rule) return off(rule.error().what);
    if (rule->partitions > 0 && !uplink::valid_event_topic(rule->pattern))
      return off(
          "expected an event topic's name before a number of partitions: edgelog.* and __* are made by themselves");
    if (std::any_of(rules.begin(), rules.end(), [&](const TopicRule& r) { return r.pattern == rule->pattern; }))
      return off("expected each name once");
    rules.push_back(std::move(*rule));
  }
  return Ok{};
}

void describe_site_rates(config::Settings& settings, GatewayConfig& config) {
  settings
      .add("site_rate", config.site_rate, "bytes of batches a second that one site may send once it has used its burst",
           "about 100,000 events a second; a building sends a few")
      .range = {site_rate_min, ByteRate::per_second_max};
  settings
      .add("site_burst", config.site_burst, "bytes that a site may save up and send at once",
           "twice the backlog that an agent keeps by default, so no returning site waits")
      .range = {0, std::int64_t{1} << 50};
  settings.add("site_rates", config.site_rates,
               "other rates for some sites, as AGENT=RATE or AGENT=RATE/BURST: \"ams-0042=10KiB\"",
               "empty: all have site_rate; without BURST, a site may save up for a minute");
}

Status read_site_rates(GatewayConfig& config) {
  constexpr std::int64_t burst_seconds = 60;
  SiteRates& rates = config.bridge.core.site_rates;
  rates = {{.per_second = config.site_rate.value(), .burst = config.site_burst.value()}};
  for (const std::string& entry : config.site_rates) {
    const std::string agent = entry.substr(0, entry.find('='));
    const std::string rest = entry.substr(std::min(entry.size(), agent.size() + 1));
    const std::size_t slash = rest.find('/');
    const bool has_burst = slash != std::string::npos;
    const auto rate = config::parse_bytes(rest.substr(0, slash));
    const auto burst = config::parse_bytes(has_burst ? rest.substr(slash + 1) : "");
    if (!uplink::valid_agent_id(agent) || !rate || rate->value() < site_rate_min ||
        rate->value() > ByteRate::per_second_max || (has_burst && !burst) || rates.named.contains(agent))
      return Error{Code::invalid, fmt::format("site_rates: expected each agent once, as in ams-0042=10KiB or "
                                              "ams-0042=10KiB/1MiB, with a rate of 1KiB to 8GiB, got \"{}\"",
                                              entry)};
    rates.named[agent] = {.per_second = rate->value(),
                          .burst = has_burst ? burst->value() : burst_seconds * rate->value()};
  }
  return Ok{};
}

// What each can be by itself, and together cannot work.
Status judge_bounds(const GatewayConfig& config) {
  if (config.replication == 0)
    return Error{Code::invalid, "replication: expected a number of replicas, or -1 for the cluster's default"};
  if (config.batch_bytes_max.value() > config.in_hand_bytes_max.value())
    return Error{Code::invalid, fmt::format("batch_bytes_max: expected at most in_hand_bytes_max, {}: a larger batch "
                                            "could never be forwarded",
                                            config.in_hand_bytes_max.value())};
  return Ok{};
}

Status resolve(GatewayConfig& config) {
  TRY(read_brokers("brokers", config.brokers, config.bootstrap));
  TRY(resolve_move(config));
  TRY(read_site_rates(config));
  const auto mqtt = config::parse_endpoint(config.mqtt);
  if (!mqtt) return bad("mqtt", mqtt.error());
  const auto admin = config::parse_endpoint(config.admin);
  if (!admin) return bad("admin", admin.error());
  config.admin_endpoint = *admin;
  config.mqtt_options.host = mqtt->host;
  config.mqtt_options.port = mqtt->port;
  config.mqtt_options.user = config.user;
  // Each batch gets an answer, and a busy Mosquitto takes milliseconds to acknowledge it. Its own limit holds too.
  config.mqtt_options.in_flight_max = 256;
  config.mqtt_options.backoff_max = milliseconds(500);  // It must be back before the sites that hold a danger.
  if (!config.password_file.empty()) {
    auto secret = config::read_secret(config.password_file);
    if (!secret) return bad("password_file", secret.error());
    config.mqtt_options.password = std::move(*secret);
  }
  config.mqtt_options.tls = {config.mqtt_tls || !config.mqtt_ca_file.empty() || !config.mqtt_certificate_file.empty(),
                             config.mqtt_ca_file, config.mqtt_certificate_file, config.mqtt_key_file};
  if (auto trouble = io::check_tls_files(config.mqtt_options.tls); !trouble.empty())
    return Error{Code::invalid, "mqtt_" + trouble};
  TRY(resolve_security(config));
  if (auto status = read_topics(config); !status) return status;
  if (auto status = judge_bounds(config); !status) return status;
  config.bridge.topics.partitions = static_cast<std::int32_t>(config.partitions);
  TRY(read_retention(config.retention, config.bridge.topics.retention));
  config.bridge.topics.replication = static_cast<std::int16_t>(config.replication);
  config.bridge.topics.batch_bytes_max = config.bridge.core.batch_bytes_max = config.batch_bytes_max.value();
  config.bridge.core.in_hand_bytes_max = config.in_hand_bytes_max.value();
  return Ok{};
}

}  // namespace

std::optional<int> read_config(int argc, const char* const* argv, GatewayConfig& config) {
  config::Settings settings(
      {"edgelog-gateway",
       "Forwards record batches from agents, over MQTT, to a Kafka log, and the log's answers back. Keeps no state: "
       "run several to share the work.",
       {"edgelog-gateway --brokers 127.0.0.1:9092 --mqtt 127.0.0.1:9192",
        "edgelog-gateway --brokers kafka-1:9092,kafka-2:9092 --mqtt mqtt.example.com:1883 "
        "--password-file gateway.password --topics doors:12,climate:12,site.*"}});
  settings.add("brokers", config.brokers, "host:port of brokers", "one that answers is enough: it names the others")
      .required = true;
  settings.add("mqtt", config.mqtt, "host:port of the MQTT server that agents use", "as ./run up starts it");
  settings.add("user", config.user, "MQTT user", "the one that may read edgelog/1/# in the server's access list");
  settings.add("password_file", config.password_file, "file whose first line is the MQTT password; empty: none",
               "a password on the command line can be seen by everyone on the machine");
  settings.add("mqtt_tls", config.mqtt_tls, "whether the connection to the MQTT server is encrypted",
               "set by the files below; alone, it trusts the certificates that this system trusts");
  settings.add("mqtt_ca_file", config.mqtt_ca_file, "the CA that signed the MQTT server's certificate, in PEM format",
               "deploy/mosquitto.py cloud --tls-port makes it: ca.pem");
  settings.add("mqtt_certificate_file", config.mqtt_certificate_file, "this gateway's certificate, in PEM format",
               "with it the server needs no password: gateway.pem");
  settings.add("mqtt_key_file", config.mqtt_key_file, "the certificate's private key, in PEM format", "gateway.key");
  settings.add("admin", config.admin, "host:port of /healthz, /readyz, /metrics", "loopback: safe by default");
  settings.add("topics", config.topics,
               "topics that agents may write: names and patterns with *; name:partitions creates a topic at start",
               "every topic, but those that begin with edgelog. or __");
  settings
      .add("partitions", config.partitions,
           "partitions of a topic that the gateway creates because an agent has events for it; 0: it creates none",
           "three gateways or consumers can share the work; the number can grow later")
      .range = {0, 10'000};
  settings.add("group", config.group, "consumer group in which gateways share the 64 shards",
               "one for all: only gateways on the same MQTT server share shards");
  settings.add("retention", config.retention,
               "how long created topics keep events, such as 90d, or unlimited; a warning names topics that keep less",
               "outage plus reading time");
  settings.add("tiered", config.bridge.topics.tiered,
               "created topics keep their history in the brokers' bucket (remote.storage.enable)",
               "the brokers need a bucket for that; `edgelog setup --bucket` sets both");
  settings
      .add("replication", config.replication,
           "replicas of created topics; creation waits for so many brokers. -1: 3 where there are three brokers, else "
           "the cluster's default.replication.factor",
           "a single broker works by itself; set 3 on a cluster, so that creation waits for all brokers; "
           "min.insync.replicas is 2 from 3 on")
      .range = {-1, 32};
  settings
      .add("batch_bytes_max", config.batch_bytes_max, "the largest batch that is forwarded",
           "below Kafka's max.message.bytes and the MQTT server's largest packet")
      .range = {1024, 64 << 20};
  settings
      .add("in_hand_bytes_max", config.in_hand_bytes_max, "bytes of batches that wait for the log, of all agents",
           "beyond it batches are dropped, and the agents send them again")
      .range = {1 << 20, std::int64_t{16} << 30};
  describe_site_rates(settings, config);
  describe_move(settings, config);
  describe_security(settings, config);
  settings.check([&config] { return resolve(config); });
  return settings.start(argc, argv);
}

}  // namespace edgelog::gateway
