#pragma once
// Reads and changes topics.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr std::int64_t at_end = -1, at_start = -2;  // in place of a time, as in ListOffsets

// For each partition of a topic, by index, the offset of the first event at or after `time_ms`, else the end. The end
// is that of the committed events.
using Offsets = std::vector<std::int64_t>;
Result<Offsets> offsets_at(Cluster& cluster, const std::string& topic, std::int64_t time_ms);

// These fill in what the brokers tell now, without retries; the rest stays unknown. `topics` is sorted by name.
// With `committed_only`, a partition ends where its first open transaction begins.
void add_offsets(Cluster& cluster, std::vector<Topic>& topics, bool committed_only = false);
void add_retention(Cluster& cluster, std::vector<Topic>& topics);
// After add_offsets(): lets each partition start at its first event from that time on. It hardly waits for a bucket,
// and the error says why some starts are unknown.
Status move_starts_to(Cluster& cluster, std::vector<Topic>& topics, std::int64_t time_ms);
// By the timestamps of the last minute. After add_offsets().
void add_recent_rates(Cluster& cluster, std::vector<Topic>& topics, std::int64_t now_ms);
// The timestamp of the topic's first event, or -1 if that is not known at once.
std::int64_t oldest_event_ms(Cluster& cluster, const Topic& topic);
// After add_offsets(): the same for many topics, by their names.
std::map<std::string, std::int64_t> oldest_events_ms(Cluster& cluster, std::vector<Topic> topics);
// The same request tells about the nodes' disks.
std::vector<Node> add_sizes(Cluster& cluster, std::vector<Topic>& topics);

Result<std::vector<TopicSetting>> topic_settings(Cluster& cluster, const std::string& topic);

using SettingChanges = std::map<std::string, std::optional<std::string>>;  // no value: back to the default

struct NewTopic {
  std::string name;
  std::int32_t partitions = -1;  // -1: the broker's default
  std::int16_t replicas = -1;
  SettingChanges settings;
};

// Code::exists if it does. Returns when the topic takes events.
Status create_topic(Cluster& cluster, const NewTopic& topic);
Status change_settings(Cluster& cluster, const std::string& topic, const SettingChanges& changes);
Status add_partitions(Cluster& cluster, const std::string& topic, std::int32_t total);
Status delete_topic(Cluster& cluster, const std::string& topic);

}  // namespace edgelog::ops
