#pragma once
// Debian 12's librdkafka knows no ids of topics, so our own client asks for them. Any thread.
#include <string>

#include "streams/kafka/scan.h"

namespace edgelog::streams {

// Empty if the log gives no ids. It also is, with a warning, if that client cannot reach the log or log in.
std::string topic_id_of(const KafkaSettings& kafka, const std::string& topic);

}  // namespace edgelog::streams
