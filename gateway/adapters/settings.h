#pragma once
// The gateway's settings: one table, from which flags, file, --help and the docs are made.
#include <string>
#include <vector>

#include "common/config/kafka.h"
#include "common/config/settings.h"
#include "common/mqtt/io/mqtt_client.h"
#include "common/net/kafka_security.h"
#include "gateway/bridge/bridge.h"

namespace edgelog::gateway {

struct GatewayConfig {
  std::vector<std::string> brokers{"127.0.0.1:9092"};
  std::string mqtt = "127.0.0.1:9192";
  std::string user = "gateway";
  std::string password_file;
  bool mqtt_tls = false;
  std::string mqtt_ca_file, mqtt_certificate_file, mqtt_key_file;
  std::string admin = "127.0.0.1:9392";
  std::vector<std::string> topics{"*"};
  std::int64_t partitions = 3;
  std::string group = "edgelog-gateway";
  std::string retention = "7d";
  std::int64_t replication = replication_of_cluster;
  config::ByteSize batch_bytes_max{768 * 1024};
  config::ByteSize in_hand_bytes_max{64 << 20};
  config::ByteSize site_rate{SiteRates{}.usual.per_second}, site_burst{SiteRates{}.usual.burst};
  std::vector<std::string> site_rates;
  std::string kafka_config;
  config::KafkaProperties kafka;
  std::int64_t log_generation = 0;
  std::vector<std::string> former_brokers;
  std::string former_kafka_config;

  // Made of the above by read_config(), once all is known to be good.
  std::vector<Address> bootstrap, former_bootstrap;
  config::Endpoint admin_endpoint;
  io::MqttOptions mqtt_options;
  BridgeConfig bridge;
  io::KafkaSecurity security, former_security;
};

// Gives the code to exit with where the program shall not run.
std::optional<int> read_config(int argc, const char* const* argv, GatewayConfig& config);

}  // namespace edgelog::gateway
