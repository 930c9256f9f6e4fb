#pragma once
// From what the user wrote to the options of a Cluster. Errors have Code::invalid.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct ClusterSettings {
  std::string brokers;  // empty: $EDGELOG_BROKERS, else `brokers` of the file below, else 127.0.0.1:9092
  Duration timeout;
  std::string kafka_config;  // a file with a [kafka] table; empty: $EDGELOG_KAFKA_CONFIG, else plain text
  // With neither brokers nor a file, use the administrator's login that `edgelog setup` left on this machine.
  bool local_login = false;
};

Result<ClusterOptions> cluster_options(const ClusterSettings& settings);
// The file from which cluster_options() takes TLS and the login; empty if there is none.
Result<std::string> login_file(const ClusterSettings& settings);
// Returns whether a flag, the environment or setup says where the log is.
bool names_a_log(const ClusterSettings& settings);
// For a broker that cannot be reached: where its address and the login came from, and where to look next.
std::string connection_advice(const ClusterSettings& settings);

// `workers` in the file that has the login.
Result<std::vector<Address>> registered_workers(const ClusterSettings& settings);
// "host:port,host:port"; `setting` names it in errors.
Result<std::vector<Address>> parse_addresses(std::string_view setting, std::string_view list);

}  // namespace edgelog::ops
