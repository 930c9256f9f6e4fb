#pragma once
// Reads all that a query has committed, for whichever topics.
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/scan.h"

namespace edgelog::streams {

// The instances that have a query are the members of the group with this prefix.
inline constexpr std::string_view members_prefix = "edgelog-streams-members.";

using GroupCheckpoints = std::vector<std::pair<Place, Checkpoint>>;

// After a restore or an undeletion, the brokers may have lowered the offset below those that its metadata names.
Result<Checkpoint> read_lowered(std::int64_t offset, std::string_view metadata);

// librdkafka keeps asking a group's former coordinator for as long as a client asks regularly. So this class has a
// client of its own, and replaces it after each failure.
class GroupReader {
 public:
  explicit GroupReader(const rdkafka::KafkaSettings& settings) : settings_(settings) {}

  // Gives none for a group that does not exist, or that the user may not read.
  Result<GroupCheckpoints> read(const std::string& group);
  // The names of the queries that have a group which the user may see.
  Result<std::vector<std::string>> queries();
  // Whether some instance ran the query, or stood by, at the last queries().
  bool has_instances(const std::string& query) const { return running_.contains(query); }

 private:
  Status connect();
  Result<GroupCheckpoints> read_once(const std::string& group);

  const rdkafka::KafkaSettings& settings_;
  std::unique_ptr<KafkaReader> client_;  // opened on first use
  std::set<std::string> running_;
};

}  // namespace edgelog::streams
