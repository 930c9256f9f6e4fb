#include "ops/kafka/compaction.h"

#include <fmt/core.h>

#include <algorithm>

#include "ops/kafka/topics.h"

namespace edgelog::ops {

Result<bool> deletes_settings(Cluster& cluster, const std::string& topic) {
  if (!cluster.topic(topic)) return false;
  const auto settings = TAKE(topic_settings(cluster, topic));
  return std::ranges::any_of(
      settings, [](const TopicSetting& one) { return one.name == "cleanup.policy" && one.value != "compact"; });
}

Status keep_settings(Cluster& cluster, const std::string& topic) {
  const auto deletes = TAKE(deletes_settings(cluster, topic));
  if (!deletes) return Ok{};
  const Status changed = change_settings(cluster, topic, {{"cleanup.policy", "compact"}});
  if (changed) return Ok{};
  return Error{changed.error().code,
               fmt::format("{0} is not compacted, so retention deletes the settings in it. As an administrator, run "
                           "`edgelog topic set {0} cleanup.policy=compact` ({1})",
                           topic, changed.error().what)};
}

}  // namespace edgelog::ops
