#pragma once
// Names in a broker's configuration by which the `edgelog` command and the broker exchange what Kafka has no API for
// (docs/internals/wire.md). Lists are separated by commas.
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
// Those that begin with these words are alerts of their own.
inline constexpr std::string_view held_name_problem = "Events wait for the deleted topic";
inline constexpr std::string_view hole_problem = "After the recovery, group";
// The first line has `remote.keep_deleted` in ms. Each other one describes history that is set aside in the bucket:
// ID TOPIC CAUSE EVENTS SINCE_MS DELETED_MS UNTIL_MS, where UNTIL_MS is 0 while it is being erased. A last line `more`
// says that the list was cut. With `.TOPIC` appended to this name, it has only that topic's lines.
inline constexpr std::string_view deleted_state = "edgelog.state.deleted";
// Why entries are missing from the audit trail; empty if none are.
inline constexpr std::string_view audit_problem_state = "edgelog.state.audit";
inline constexpr std::string_view open_port_state = "edgelog.state.open";  // true if the broker has `listen`
// The latest deletions and changes of edgelog.audit, an entry to a line. This one needs Read on that topic instead.
inline constexpr std::string_view audit_erasures_state = "edgelog.state.audit.erasures";

// Set with IncrementalAlterConfigs, one in a request, on the broker resource without a name.
inline constexpr std::string_view action_prefix = "edgelog.action.";
inline constexpr std::string_view remove_action = "edgelog.action.remove";        // these brokers
inline constexpr std::string_view readmit_action = "edgelog.action.readmit";      // likewise
inline constexpr std::string_view take_over_action = "edgelog.action.take.over";  // with the value `bucket`
inline constexpr std::string_view expire_action = "edgelog.action.expire";        // with the value `overdue`
// The values of take_over_action. The answer to `claims` is the time until which another cluster claims the history,
// or 0. The answer to `preview` is what would be set aside, as in deleted_state. Neither changes anything.
inline constexpr std::string_view take_over_claims = "claims", take_over_preview = "preview";
inline constexpr std::string_view take_over_from_running = "bucket.from.running";
// These two are for the superuser. They answer REQUEST_TIMED_OUT while the work goes on, and are then repeated.
inline constexpr std::string_view undelete_action = "edgelog.action.undelete";  // ID TOPIC
inline constexpr std::string_view purge_action = "edgelog.action.purge";        // ID,ID,...

}  // namespace edgelog::wire
