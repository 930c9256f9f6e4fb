#pragma once
// Names the groups that a recovery has brought back ahead of what they wrote (docs/internals/decisions/backup.md).
// Groups' offsets continue from the bucket, but the transaction coordinators' log never does. So a transaction that
// committed offsets after the last record of that log may have lost its other records. Shard thread only.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/group/readers.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/tier/drivers/environment.h"

namespace edgelog::broker {

class Holes {
 public:
  Holes(World& world, InternalLog& log, tier::Environment& environment)
      : world_(world), log_(log), environment_(environment) {}

  void tick();
  // A sentence for each group that is coordinated here, until it is moved back or deleted, or for a week.
  std::vector<std::string> problems() const;

 private:
  // Of one partition of `__consumer_offsets`, and its latest leap.
  struct Search {
    disklog::EpochStart leap;
    std::optional<WallMillis> decided_until = {};  // 0: the coordinators' log came back empty
    std::optional<WallMillis> resumed_at = {};     // of the first record after the leap
    Offset next{0};
    group::GroupReaders readers = {};  // as of the leap
    std::map<std::string, group::GroupReader> ahead = {};
    enum class Stage : std::uint8_t { reading, following, over } stage = Stage::reading;
  };
  void advance(Partition& offsets, Search& search);
  bool begin(Partition& offsets, Search& search);
  void take(Search& search, const ReplayedRecord& stored) const;
  bool moves_back(const group::GroupReader& reader, const group::OffsetRecord& record, bool in_transaction) const;
  std::optional<WallMillis> decided_until() const;
  std::vector<std::string> topics_behind(const Search& search, const group::GroupReader& reader) const;

  World& world_;
  InternalLog& log_;
  tier::Environment& environment_;
  std::map<std::int32_t, Search> searches_;
};

}  // namespace edgelog::broker
