#include "ops/kafka/table_writer.h"

#include "common/wire/safe_topic.h"

namespace edgelog::ops {

Status ensure_table(Cluster& cluster, const std::string& topic, SettingChanges settings) {
  if (cluster.topic(topic)) return Ok{};
  // A worker's login may not ask whether the brokers' default is safe. Only closed segments are compacted.
  const std::int16_t replicas = wire::safe_topic(topic, {}, cluster.brokers().size()).replicas;
  settings.insert({{"cleanup.policy", "compact"}, {"segment.ms", "600000"}, {"segment.bytes", "67108864"}});
  const Status created = create_topic(cluster, {topic, 1, replicas, std::move(settings)});
  return created || created.error().code != Code::exists ? created : cluster.refresh();
}

void TableWriter::put(const std::string& key, const std::optional<std::string>& value) {
  if (!status_) return;
  status_ = writer_.add(PartitionIndex{0}, as_bytes(key), value ? std::optional(as_bytes(*value)) : std::nullopt);
}

Status TableWriter::flush() {
  if (status_) status_ = writer_.flush();
  return status_;
}

}  // namespace edgelog::ops
