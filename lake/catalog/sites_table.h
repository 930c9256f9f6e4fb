#pragma once
// Stores the table edgelog.sites, and beside it the claim of each agent, which a restarted worker takes over.
// docs/internals/formats.md has both.
#include <string>
#include <vector>

#include "common/bucket/bucket.h"
#include "common/fleet/completeness.h"

namespace edgelog::catalog {

class SitesTable {
 public:
  // Claims that have only advanced are stored once in `advance_every`, since each store costs a dozen requests.
  SitesTable(bucket::Bucket& store, std::vector<std::string> topics, bucket::Limits limits,
             Duration advance_every = {});

  // Claims that were made for other topics, or for other tables of them, are void. `uuids` names the tables, here and
  // for every store() that follows.
  Result<fleet::Claims> load(std::vector<std::string> uuids);
  // `since`: events from before it may be missing, because retention took them before the lake did. 0: none are.
  // Nothing is written if nothing has changed and the clock has not gone back. The name of an agent or a site that is
  // gone is left in no file.
  Status store(const fleet::Claims& claims, WallMillis since, WallMillis now);
  // What the table holds since the last store().
  std::vector<fleet::SiteRow> rows() const { return stored_ ? stored_->first : std::vector<fleet::SiteRow>(); }

 private:
  bucket::Bucket& store_;
  std::string topics_, first_line_;
  bucket::Limits limits_;
  Duration advance_every_;
  WallMillis stored_at_{};
  fleet::Claims named_;  // The agents and sites that the table's earlier snapshots may name.
  std::optional<std::pair<std::vector<fleet::SiteRow>, WallMillis>> stored_;
};

}  // namespace edgelog::catalog
