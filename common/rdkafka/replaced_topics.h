#pragma once
// When the id of a topic changes between two answers, librdkafka 2.4 to 2.8 keeps a pointer to freed memory in its
// metadata cache, and later crashes or hangs (https://github.com/confluentinc/librdkafka/issues/4964).
// docs/internals/decisions/connect.md explains the way around it.
#include "common/rdkafka/client.h"

namespace edgelog::rdkafka {

// The properties that a new client needs; none with other versions. Until it has once reached the cluster, a call asks
// it a question and waits up to half a second. Any thread.
KafkaProperties survive_replaced_topics(const KafkaSettings& settings);

}  // namespace edgelog::rdkafka
