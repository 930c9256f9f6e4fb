#pragma once
// Brokers and workers report their problems as sentences, and released ones will keep doing so. This is the only
// place that reads a cause from those sentences.
#include <string_view>

#include "common/wire/operator_configs.h"

namespace edgelog::ops {

enum class ReportedCause : unsigned char { other, held_name, hole, two_clusters, bucket_versioning };

constexpr ReportedCause reported_cause(std::string_view problem) {
  if (problem.starts_with(wire::held_name_problem)) return ReportedCause::held_name;
  if (problem.starts_with(wire::hole_problem)) return ReportedCause::hole;
  // From cloud-broker/server/tiering/bucket_backups.cc.
  if (problem.starts_with("Two clusters claim")) return ReportedCause::two_clusters;
  // From common/bucket/version_watch.cc.
  if (problem.find(" has versioning, ") != std::string_view::npos) return ReportedCause::bucket_versioning;
  return ReportedCause::other;
}

// The part of a hole's sentence that names the group, and stays the same while its offsets change.
constexpr std::string_view subject_of_hole(std::string_view problem) {
  return problem.substr(0, problem.rfind(" continues from "));
}

// From edge-agent/core/flow.cc. A heartbeat has one state for a missing topic and a missing partition.
constexpr bool lacks_partition(std::string_view problem) {
  return problem.find("no longer has partition") != std::string_view::npos;
}

// From edge-agent/upgrade/adapters/fetcher.cc: why an upgrade waits, and why it was refused.
constexpr bool waits_for_room(std::string_view reason) { return reason.starts_with("it needs "); }
constexpr bool has_lost_room(std::string_view reason) { return reason.starts_with("events needed its room"); }

}  // namespace edgelog::ops
