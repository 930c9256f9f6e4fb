#pragma once
// The two assignors of KIP-848. Each gives every partition of a subscribed topic to exactly one of its subscribers, and
// changes nothing when it is given its own result.
#include <optional>
#include <string_view>
#include <vector>

#include "cloud-broker/group/consumer_records.h"

namespace edgelog::broker::group {

inline constexpr std::string_view uniform_assignor = "uniform", range_assignor = "range";

using TopicSizes = std::map<Uuid, std::int32_t>;  // the number of partitions of each

struct AssignorInput {
  struct Candidate {
    std::size_t topics = 0;                // its place in `subscriptions`
    const Partitions* previous = nullptr;  // no two members have one in common
  };
  std::vector<TopicSizes> subscriptions;  // most groups have one for all members
  std::vector<Candidate> members;
};

// Moves as few partitions as it can, until no member has two more than another one that could take one of them.
// The result has the order of `members`.
std::vector<Partitions> assign_uniform(const AssignorInput& input);
// Cuts each topic into ranges, in the order of `members`. Topics of one size with the same subscribers are cut alike,
// so a member that joins them gets the same keys of each.
std::vector<Partitions> assign_range(const AssignorInput& input);

}  // namespace edgelog::broker::group
