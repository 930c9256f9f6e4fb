#pragma once
// What a recovery gives up, as far as one stopped broker and the bucket can tell (docs/internals/decisions/backup.md).
// Pure.
#include <cstdint>
#include <string>
#include <vector>

#include "cloud-broker/cluster/survivor_history.h"

namespace edgelog::broker::cluster {

enum class RecoveryMode : unsigned char { together, alone };

struct SurvivorLoss {
  enum class Cause : unsigned char {
    damaged,     // The files here hold events that the bucket lacks.
    no_copy,     // Neither this broker nor the bucket has any event.
    unfinished,  // The copy here is known to be behind, and the bucket has no more.
  };
  std::string partition;
  Cause cause = Cause::no_copy;
  std::int64_t events = -1;    // -1: unknown
  std::int64_t since_ms = -1;  // No lost event arrived before this time. -1: unknown
};

// Only losses of which there is evidence. Whether other brokers had more than a whole copy, nobody here can know.
std::vector<SurvivorLoss> losses_of(const Survivor& survivor, RecoveryMode mode);

}  // namespace edgelog::broker::cluster
