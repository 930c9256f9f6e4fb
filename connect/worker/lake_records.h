#pragma once
#include "common/rdkafka/client.h"
#include "connect/port/lake_records.h"

namespace edgelog::connect {

// It finds nothing with a login that our own client does not support, or that may not learn of lakes.
FindInLake lake_finder(const rdkafka::KafkaSettings& kafka);

}  // namespace edgelog::connect
