#include "watch/raised_retentions.h"

#include <algorithm>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"
#include "ops/model/watched.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::string_view seen_retention_prefix = "retention/";

// The former retention may have applied until now.
Status mark_expired(Cluster& cluster, const Topic& topic, std::int64_t former_retention_ms) {
  constexpr std::int64_t same_change_ms = 300'000;  // A mark that is so near is that of `edgelog topic set`.
  const std::int64_t until_ms = io::wall_now().value() - former_retention_ms;
  const auto marked_ms = TAKE(read_expiry_mark(cluster.options(), topic.name));
  return marked_ms >= until_ms - same_change_ms ? Ok{} : write_expiry_mark(cluster, topic.name, until_ms);
}

}  // namespace

Status RaisedRetentions::load(Cluster& cluster) {
  const Reader::Visit take = [this](const EventView& record) {
    if (!record.key().starts_with(seen_retention_prefix)) return true;
    const std::string topic(record.key().substr(seen_retention_prefix.size()));
    retentions_ms_.erase(topic);
    if (const auto stored = json::Object::parse(record.value())) retentions_ms_[topic] = stored->integer("ms");
    return true;
  };
  TRY(Follower(cluster, watch_topic).read_on(take));
  is_loaded_ = true;
  return Ok{};
}

Status RaisedRetentions::follow_topic(Cluster& cluster, const Topic& topic) {
  const bool has_deleted = topic.sum(&Partition::start) > 0;
  const std::int64_t present_ms = has_deleted && topic.cleanup.contains("delete") ? topic.retention_ms : unknown;
  const auto seen = retentions_ms_.find(topic.name);
  const std::int64_t former_ms = seen == retentions_ms_.end() ? unknown : seen->second;
  if (present_ms == former_ms) return Ok{};
  if (has_deleted && former_ms >= 0 && (present_ms < 0 || present_ms > former_ms))
    TRY(mark_expired(cluster, topic, former_ms));
  TableWriter writer(cluster, watch_topic);
  writer.put(
      std::string(seen_retention_prefix) + topic.name,
      present_ms < 0 ? std::nullopt : std::optional(json::Builder().integer("v", 1).integer("ms", present_ms).json()));
  TRY(writer.flush());
  retentions_ms_[topic.name] = present_ms;
  return Ok{};
}

Status RaisedRetentions::follow(Cluster& cluster, std::vector<Topic> topics) {
  if (!cluster.topic(watch_topic)) return Ok{};
  if (!is_loaded_) TRY(load(cluster));
  std::erase_if(topics, [this](const Topic& topic) {
    const bool is_known = std::ranges::all_of(topic.partitions, [](const Partition& each) { return each.start >= 0; });
    return topic.internal() || !is_known || (topic.sum(&Partition::start) <= 0 && !retentions_ms_.contains(topic.name));
  });
  if (topics.empty()) return Ok{};
  add_retention(cluster, topics);
  for (const Topic& topic : topics)
    if (!topic.cleanup.empty()) TRY(follow_topic(cluster, topic));
  return Ok{};
}

}  // namespace edgelog::ops::watch
