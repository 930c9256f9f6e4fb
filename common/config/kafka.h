#pragma once
// The [kafka] table that all clients of the log share: properties under librdkafka's names.
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/config/table.h"

namespace edgelog::config {

using KafkaProperties = std::vector<std::pair<std::string, std::string>>;

// Appends the properties of `table`. The key NAME_file names a file with the value of NAME; passwords must use it.
Status read_kafka(const Table& table, KafkaProperties& to);
// For --kafka-config: reads [kafka] of a TOML file and ignores the rest, so that any program's file will do.
Status read_kafka_file(const std::string& path, KafkaProperties& to);

}  // namespace edgelog::config
