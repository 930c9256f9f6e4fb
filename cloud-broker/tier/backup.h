#pragma once
// The controller's backup of the cluster's metadata, from which `edgelog restore` rebuilds a cluster. Pure functions.
//
//   GENERATION/backups/METADATA_END-EPOCH-TIME-RANDOM.backup
//   GENERATION/backups/KEY.spare                               its second copy
//   GENERATION/backups/0-successor-NAME                        the generation NAME has taken this one over
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/tier/claims.h"
#include "cloud-broker/tier/generation.h"
#include "common/base/result.h"
#include "common/wire/backup.h"

namespace edgelog::broker::tier {

struct Backup {
  struct Record {
    Buffer key, value;
    static void describe(auto& v, auto& m) {
      v.field(m.key);
      v.field(m.value);
    }
  };
  std::string key;  // its own
  WallMillis at;
  std::string cluster_id;
  std::vector<NodeId> nodes;
  LeaderEpoch epoch;                                // the highest of all partitions
  std::vector<wire::BackupResponse::Span> skipped;  // the time that did not count towards retention
  Generation generation;
  std::vector<Record> records;  // the latest of each key, except the generation's
  static void describe(auto& v, auto& m) {
    v.field(m.key);
    v.field(m.at);
    v.field(m.cluster_id);
    v.field(m.nodes);
    v.field(m.epoch);
    v.field(m.skipped);
    Generation::describe(v, m.generation);
    v.field(m.records);
  }
};

Buffer encode(const Backup& backup);
// Errors: corrupt, unsupported.
Result<Backup> decode_backup(Bytes stored, const std::string& key);

// How far the metadata log reached: its end, and the epoch of the record before that.
struct BackupPosition {
  Offset end;
  LeaderEpoch epoch;
};

std::string backups_prefix(std::string_view generation);
// Within a generation, the newest backup has the greatest key.
std::string backup_key(std::string_view generation, BackupPosition position, WallMillis at, std::uint64_t random);
std::string successor_key(std::string_view generation, std::string_view successor);

// What lies below backups_prefix().
struct BackupListing {
  std::vector<std::string> backups;  // ascending; a spare counts as its backup
  std::optional<BackupPosition> newest;
  WallMillis newest_at{0};
  std::vector<std::string> successors;
  std::vector<Claim> claims;
};
std::optional<BackupPosition> position_of_backup(std::string_view key);
BackupListing parse_backup_listing(std::string_view generation, std::vector<std::string> keys);
// The time until which another process may be writing to that generation, or 0.
WallMillis in_use_until(const BackupListing& listing, std::string_view own_holder, WallMillis wall);

}  // namespace edgelog::broker::tier
