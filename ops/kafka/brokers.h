#pragma once
// What only edgelog's own brokers tell and do (common/wire/operator_configs.h).
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// Returns whether the broker says that it has the port `listen`, on which everybody may do everything.
bool has_open_port(Cluster& cluster, NodeId node);

// After add_sizes(): adds each broker's membership and disk forecast, members that do not answer, and what is overdue
// in each topic. Fails if a broker does not tell them; what the others told is there all the same.
Status add_broker_states(Cluster& cluster, std::vector<Node>& nodes, std::vector<Topic>& topics);

// By broker: member, leaving or removed, as the controller knows it. Empty for a single broker.
Result<std::map<NodeId, std::string>> memberships(Cluster& cluster);

// Returns once the removal has begun, or with `validate_only` once it could.
Status remove_brokers(Cluster& cluster, const std::vector<NodeId>& nodes, bool validate_only);
Status readmit_brokers(Cluster& cluster, const std::vector<NodeId>& nodes);
// Makes the brokers count long stops, restores and jumps of the clock towards retention.
Status count_skipped_time(Cluster& cluster);

// One state of one broker. Code::unsupported: it does not know that name.
Result<std::string> broker_state(Cluster& cluster, NodeId node, std::string_view name);
// When one of these brokers last started on restored or moved data, with logins or without; or unknown.
std::int64_t last_restore_ms(Cluster& cluster, const std::vector<Node>& nodes);
struct ActionAnswer {
  std::string message;
  bool goes_on = false;  // The controller is still at it, and wants to be asked again.
};
Result<ActionAnswer> ask_action(Cluster& cluster, std::string_view name, const std::string& value,
                                bool validate_only = false);

}  // namespace edgelog::ops
