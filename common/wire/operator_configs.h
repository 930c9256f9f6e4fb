#pragma once
// Names in a broker's configuration by which the `edgelog` command and the broker exchange what Kafka has no API for
// (docs/protocol.md). Lists are separated by commas.
#include <string_view>

namespace edgelog::wire {

// Read with DescribeConfigs, which lists them only on request. They need the right Describe on the cluster.
inline constexpr std::string_view state_prefix = "edgelog.state.";
inline constexpr std::string_view disk_seconds_state =
    "edgelog.state.disk.seconds";  // until it is full; -1: not in a year
inline constexpr std::string_view overdue_state =
    "edgelog.state.overdue";  // TOPIC:OFFSETS, in partitions that it leads
inline constexpr std::string_view brokers_state = "edgelog.state.brokers";  // NODE:member, NODE:leaving or NODE:removed
inline constexpr std::string_view limits_state = "edgelog.state.limits";    // a sentence on each that refuses clients
// TOPIC:TIERED_BYTES:STORED_BYTES:PENDING_BYTES:PENDING_SECONDS, of the tiered partitions that it leads: their batches
// in the bucket, what those take there, what is not uploaded yet, and the age of the oldest such record.
inline constexpr std::string_view tier_state = "edgelog.state.tier";
inline constexpr std::string_view tier_problem_state = "edgelog.state.tier.trouble";  // sentences, one to a line

// Set with IncrementalAlterConfigs, one in a request, on the broker resource without a name.
inline constexpr std::string_view action_prefix = "edgelog.action.";
inline constexpr std::string_view remove_action = "edgelog.action.remove";        // these brokers
inline constexpr std::string_view readmit_action = "edgelog.action.readmit";      // likewise
inline constexpr std::string_view take_over_action = "edgelog.action.take.over";  // with the value `bucket`
inline constexpr std::string_view expire_action = "edgelog.action.expire";        // with the value `overdue`

}  // namespace edgelog::wire
