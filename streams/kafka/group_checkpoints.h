#pragma once
// Reads all that a query has committed, for whichever topics.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/scan.h"

namespace edgelog::streams {

using GroupCheckpoints = std::vector<std::pair<Place, Checkpoint>>;

// librdkafka keeps asking a group's former coordinator for as long as a client asks regularly. So this class borrows
// the client of `reader` only until a request fails, and after each failure it continues with a new one.
class GroupReader {
 public:
  GroupReader(KafkaReader& reader, const rdkafka::KafkaSettings& settings) : borrowed_(reader), settings_(settings) {}

  // Gives none for a group that does not exist, or that the user may not read.
  Result<GroupCheckpoints> read(const std::string& group);

 private:
  KafkaReader& borrowed_;
  const rdkafka::KafkaSettings& settings_;
  std::unique_ptr<KafkaReader> own_;
};

}  // namespace edgelog::streams
