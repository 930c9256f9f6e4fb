#include "ops/kafka/polled_topics.h"

#include <algorithm>
#include <utility>

#include "common/text/strings.h"
#include "common/wire/digest_states.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

// A broker logs each request that a login has no right for.
constexpr Duration digests_retry_period = seconds(60);

bool has_timed_out(const Cluster& cluster, Instant began) {
  return io::boottime_now() - began >= cluster.options().timeout;
}

bool has_fault(const Topic& topic) {
  return std::ranges::any_of(topic.partitions,
                             [](const Partition& each) { return each.leader.value() < 0 || each.under_replicated(); });
}

Topic without_offsets(Topic topic) {
  for (Partition& partition : topic.partitions) partition.start = partition.end = unknown;
  return topic;
}

bool lacks_offsets(const Topic& topic) {
  return std::ranges::any_of(topic.partitions, [](const Partition& each) { return each.events() == unknown; });
}

}  // namespace

// It fails only if asking for the metadata would double the wait for a broker that hangs.
Result<std::string> PolledTopics::ask_metadata_digest() {
  const Instant began = io::boottime_now();
  if (began < digests_due_) return std::string();
  auto digest = broker_state(cluster_, Cluster::any_node, wire::metadata_digest_state);
  if (digest || (has_timed_out(cluster_, began) && cluster_.brokers().size() == 1)) return digest;
  if (digest.error().code != Code::timeout) digests_due_ = began + digests_retry_period;
  return std::string();
}

Status PolledTopics::refresh() {
  const std::string before = std::exchange(metadata_digest_, {});
  const auto digest = TAKE(ask_metadata_digest());
  if (!digest.empty() && digest == before) {
    metadata_digest_ = before;
    return Ok{};
  }
  has_copied_ = false;
  TRY(cluster_.refresh());
  // A fault may have begun after the digest was made, and its end would then bring the same digest back.
  if (std::ranges::none_of(cluster_.topics(), has_fault)) metadata_digest_ = digest;
  if (digests_due_ == never) digests_due_ = {};
  return Ok{};
}

void PolledTopics::copy_topics() {
  topics_.clear();
  offset_digests_.clear();
  incomplete_.clear();
  groups_.assign(wire::digest_groups, {});
  for (const Topic& topic : cluster_.topics()) {
    if (options_.wants != nullptr && !options_.wants(topic)) continue;
    groups_[wire::digest_group(topic.id)].push_back(topics_.size());
    incomplete_.push_back(topics_.size());
    topics_.push_back(topic);
    for (const Partition& partition : topic.partitions)
      if (partition.leader.value() >= 0) offset_digests_[partition.leader];
  }
  has_copied_ = true;
}

// Without an answer, all groups count as changed.
void PolledTopics::take_digests(std::string_view told, LeaderDigests& known, std::vector<bool>& changed) {
  if (!told.empty() && told == known.stamp) return;
  known.stamp = text::take_until(told, ',');
  known.groups.resize(changed.size());
  for (std::size_t group = 0; group < changed.size(); ++group) {
    const std::string_view digest = text::take_until(told, ',');
    if (!digest.empty() && digest == known.groups[group]) continue;
    known.groups[group] = digest;
    changed[group] = true;
  }
}

std::vector<bool> PolledTopics::find_changed_groups() {
  std::vector<bool> changed(wire::digest_groups);
  for (auto& [node, known] : offset_digests_) {
    if (metadata_digest_.empty()) break;
    const Instant began = io::boottime_now();
    const auto told = broker_state(cluster_, node, std::string(wire::offset_digests_state) + known.stamp);
    take_digests(told ? *told : "", known, changed);
    if (told || told.error().code != Code::timeout) continue;
    forget();
    // It may only have failed earlier, and Cluster tries it again after a refresh.
    if (!has_timed_out(cluster_, began)) std::ignore = cluster_.refresh();
  }
  return changed;
}

std::vector<std::size_t> PolledTopics::poll() {
  if (!has_copied_ && !metadata_digest_.empty()) copy_topics();
  const std::vector<bool> changed = find_changed_groups();
  if (metadata_digest_.empty()) copy_topics();
  std::vector<std::size_t> positions = std::exchange(incomplete_, {});
  for (std::size_t group = 0; group < changed.size(); ++group)
    if (changed[group]) positions.insert(positions.end(), groups_[group].begin(), groups_[group].end());
  std::ranges::sort(positions);
  positions.erase(std::unique(positions.begin(), positions.end()), positions.end());

  std::vector<Topic> asked;
  asked.reserve(positions.size());
  for (const std::size_t at : positions) asked.push_back(without_offsets(std::move(topics_[at])));
  add_offsets(cluster_, asked, options_.committed_only);
  const auto lacks_retention = [this](const Topic& topic) { return options_.retention && topic.cleanup.empty(); };
  if (std::ranges::any_of(asked, lacks_retention)) add_retention(cluster_, asked);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (lacks_offsets(asked[i])) forget();
    if (lacks_retention(asked[i])) incomplete_.push_back(positions[i]);
    topics_[positions[i]] = std::move(asked[i]);
  }
  return positions;
}

}  // namespace edgelog::ops
