#pragma once
// The states in which the controller keeps the bucket's backup of the metadata current, and what it does next in each.
// server/tiering/README.md draws them. Pure.
#include <cstdint>
#include <string>
#include <variant>

#include "cloud-broker/tier/garbage.h"
#include "common/base/time.h"

namespace edgelog::broker::tier {

namespace backup_stage {
struct Unverified {};  // It has not listed the generation's backups since it last renewed its claim.
struct Verified {};    // No other cluster writes to the generation, or has taken it over.
// The backup is whole in the bucket. The sweep goes by it once another listing has shown no take-over.
struct Uploaded {
  std::string key;
  Baseline baseline;
  Instant at;
};
struct Shared {};  // Another copy of this cluster writes to the generation, or this one went back.
}  // namespace backup_stage
using BackupStage =
    std::variant<backup_stage::Unverified, backup_stage::Verified, backup_stage::Uploaded, backup_stage::Shared>;

struct BackupFacts {
  bool taken_over = false;
  bool claim_due = false;
  bool backup_outdated = false;
};

enum class BackupStep : std::uint8_t { fork, renew_claim, list_backups, upload_backup, rest };

inline BackupStep next_step(const BackupStage& stage, BackupFacts facts) {
  if (std::holds_alternative<backup_stage::Shared>(stage)) return BackupStep::fork;
  if (facts.taken_over) return BackupStep::list_backups;  // The operator may undo the take-over.
  if (facts.claim_due) return BackupStep::renew_claim;
  if (!std::holds_alternative<backup_stage::Verified>(stage)) return BackupStep::list_backups;
  return facts.backup_outdated ? BackupStep::upload_backup : BackupStep::rest;
}

}  // namespace edgelog::broker::tier
