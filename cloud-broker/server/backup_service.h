#pragma once
// A broker's side of `edgelog backup` (common/wire/backup.h, docs/internals/decisions/backup.md). What it holds back
// for a backup goes on by itself if the command dies. Refuses: 31 (not the superuser), 6, 56, 1 (compaction has passed
// the cut). Shard thread only.
#include <map>

#include "cloud-broker/server/world.h"
#include "common/wire/backup.h"

namespace edgelog::broker {

class BackupService {
 public:
  explicit BackupService(World& world) : world_(world) {}

  void serve(const Context& context, Bytes body);
  bool holds_transactions(Instant now) const;

 private:
  struct Leases {
    Instant transactions{}, compaction{};
  };

  void keep_leases(Instant now, const wire::BackupRequest& request);
  void list_ends(wire::BackupResponse& response) const;
  void read(const Context& context, const wire::BackupRequest& request, bool loaded);

  World& world_;
  std::map<std::int64_t, Leases> backups_;
};

}  // namespace edgelog::broker
