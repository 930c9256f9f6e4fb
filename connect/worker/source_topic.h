#pragma once
// A source's topic is compacted often enough to forget a deleted row within a week.
#include "common/rdkafka/writer.h"
#include "connect/worker/settings.h"

namespace edgelog::connect {

// Creates the topic, or gives one that exists a max.compaction.lag.ms unless it has its own.
Status prepare_source_topic(rdkafka::KafkaWriter& writer, const rdkafka::KafkaSettings& kafka,
                            const SourceConfig& config);

}  // namespace edgelog::connect
