#pragma once
// Names the groups that a recovery has brought back ahead of what they wrote (docs/internals/decisions/backup.md).
// Groups' offsets continue from the bucket, but the transaction coordinators' log never does. So a transaction that
// committed offsets after the last record of that log may have lost its other records. Groups without transactions go
// by the moment that the recovery has left in the data directory. Shard thread only.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/group/hole_note.h"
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
    WallMillis recovered_at;
    std::optional<WallMillis> decided_until;  // 0: the coordinators' log came back empty
    std::optional<Rewind> rewind;             // if this broker's directory was prepared for that leap
    Offset next{0};
    Offset written_end{0};                                      // of the notes that this search has appended
    group::GroupReaders readers = {};                           // as of the leap
    std::map<std::string, group::Hole> holes = {}, noted = {};  // by group; the second as the log has them
    enum class Stage : std::uint8_t { reading, following, over } stage = Stage::reading;
  };
  Search begin(Partition& offsets, const disklog::EpochStart& leap) const;
  bool is_recent(WallMillis recovered_at) const;
  void advance(Partition& offsets, Search& search);
  void take(Search& search, const ReplayedRecord& stored) const;
  void find_holes(Search& search) const;
  void write_notes(Partition& offsets, Search& search);
  bool moves_back(const group::Hole& hole, const group::OffsetRecord& record, bool in_transaction) const;
  std::optional<WallMillis> decided_until() const;
  bool leapt_while_running(Partition& offsets, const disklog::EpochStart& leap) const;
  bool may_be_behind(const Search& search, const Topic& topic, bool in_transactions) const;
  std::string topics_behind(const Search& search, const group::GroupReader& reader, bool in_transactions) const;

  World& world_;
  InternalLog& log_;
  tier::Environment& environment_;
  std::map<std::int32_t, Search> searches_;
};

}  // namespace edgelog::broker
