#pragma once
// Finds the backups in a bucket, and chooses the one to restore.
#include <string>
#include <vector>

#include "cloud-broker/tier/backup.h"
#include "common/bucket/bucket.h"

namespace edgelog::backup {

// Repeats a call a few times while the bucket fails in a way that may pass.
bool worth_repeating(const bucket::Failure& failure, int attempt);
template <class Call>
auto persistently(const Call& call) {
  for (int attempt = 0;; ++attempt)
    if (auto answer = call(); answer || !worth_repeating(answer.error(), attempt)) return answer;
}

struct FoundGeneration {
  std::string name;
  std::optional<broker::tier::Backup> backup;  // its newest
  std::string damage;                          // why that cannot be read
  std::vector<std::string> successors;
};

Result<FoundGeneration> read_generation(bucket::Bucket& bucket, const std::string& name);
Result<std::vector<FoundGeneration>> read_generations(bucket::Bucket& bucket);

// The generation of the cluster that was in use last. It refuses to guess between two that may both have been.
Result<FoundGeneration> choose_generation(const std::vector<FoundGeneration>& all, const std::string& wanted);
// Of `name` and those that have taken it over, the last one with a backup; null if there is none.
const FoundGeneration* successor_of(const std::vector<FoundGeneration>& all, const std::string& name);

// Adds what must stop, and may be swept, when `generation` takes over: all that have taken over one of its ancestors.
void borrow_heirs(broker::tier::Generation& generation, const std::vector<FoundGeneration>& all);

}  // namespace edgelog::backup
