#include "cloud-broker/server/topic_settings.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cloud-broker/controller/tiers.h"

namespace edgelog::broker {

TopicSettings settings_of(const TopicConfig& config) {
  const auto int64 = [&](std::string_view name) { return config_number(config, name); };
  const auto int32 = [&](std::string_view name) { return static_cast<std::int32_t>(config_number(config, name)); };
  TopicSettings made;
  made.cleanup_delete = config_holds(config, "cleanup.policy", "delete");
  made.cleanup_compact = config_holds(config, "cleanup.policy", "compact");
  made.retention_ms = int64("retention.ms");
  made.retention_bytes = int64("retention.bytes");
  made.tiered = wants_tiering(config);
  made.uploads_paused = config_flag(config, "remote.log.copy.disable");
  made.drops_history = !made.tiered && config_flag(config, "remote.log.delete.on.disable");
  // -2 means the same as the whole retention, which deletes from the disk anyway.
  if (made.tiered) made.local_retention_ms = std::max<std::int64_t>(-1, int64("local.retention.ms"));
  if (made.tiered) made.local_retention_bytes = std::max<std::int64_t>(-1, int64("local.retention.bytes"));
  made.segment_bytes = int32("segment.bytes");
  made.segment_ms = int64("segment.ms");
  made.derives_segment_ms = !config.contains("segment.ms");
  made.derives_segment_bytes = !config.contains("segment.bytes");
  made.max_message_bytes = int32("max.message.bytes");
  if (config_text(config, "message.timestamp.type") == "LogAppendTime")
    made.timestamp_type = TimestampType::log_append_time;
  made.timestamp_before_max_ms = int64("message.timestamp.before.max.ms");
  made.timestamp_after_max_ms = int64("message.timestamp.after.max.ms");
  // It is added to the time of day, which must not overflow into the past.
  made.delete_retention_ms = std::min<std::int64_t>(int64("delete.retention.ms"), INT64_MAX / 2);
  made.max_compaction_lag_ms = int64("max.compaction.lag.ms");
  made.min_compaction_lag_ms = int64("min.compaction.lag.ms");
  made.min_cleanable_dirty_percent = config_percent(config, "min.cleanable.dirty.ratio");
  made.min_insync_replicas = int32("min.insync.replicas");
  constexpr std::array codecs{
      std::pair{"producer", TopicCompression::producer}, std::pair{"uncompressed", TopicCompression::none},
      std::pair{"gzip", TopicCompression::gzip},         std::pair{"snappy", TopicCompression::snappy},
      std::pair{"lz4", TopicCompression::lz4},           std::pair{"zstd", TopicCompression::zstd}};
  for (const auto& [name, codec] : codecs) {
    if (config_text(config, "compression.type") == name) made.compression = codec;
  }
  // As in Kafka, the default number stands for the codec's default: lz4's 9 means its fast mode.
  const std::string level = "compression." + std::string(config_text(config, "compression.type")) + ".level";
  if (config.contains(level) && int64(level) != config_number({}, level)) made.compression_level = int32(level);
  return made;
}

}  // namespace edgelog::broker
