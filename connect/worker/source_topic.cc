#include "connect/worker/source_topic.h"

#include "common/base/log.h"
#include "common/rdkafka/topics.h"

namespace edgelog::connect {

// A source that may not change its topic still copies the table.
Status prepare_source_topic(rdkafka::KafkaWriter& writer, const rdkafka::KafkaSettings& kafka,
                            const SourceConfig& config) {
  TRY(writer.ensure_topic(config.topic, true));
  const Status set = rdkafka::set_unless_chosen(writer.handle(), config.topic, rdkafka::compaction_lag_name,
                                                rdkafka::compaction_lag_ms, kafka.request_ms);
  if (!set)
    LOG(warning, "{}: {}; the topic can keep deleted rows until you run: edgelog topic set {} {}={}", config.name,
        set.error().what, config.topic, rdkafka::compaction_lag_name, rdkafka::compaction_lag_ms);
  return Ok{};
}

}  // namespace edgelog::connect
