#pragma once
// The Kafka log as connectors use it.
#include "common/rdkafka/log.h"

namespace edgelog::connect {

using rdkafka::Ends;
using rdkafka::Header;
using rdkafka::LogReader;
using rdkafka::LogWriter;
using rdkafka::Place;
using rdkafka::Positions;
using rdkafka::Record;

}  // namespace edgelog::connect
