#pragma once
// A record of `__consumer_offsets` that says that a recovery has brought a group back ahead of what it wrote. It
// outlasts the commits that showed it, which compaction soon removes. docs/internals/formats.md, "Groups". Pure.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/group/records.h"

namespace edgelog::broker::group {

struct Hole {
  struct Position {
    std::string topic;
    PartitionIndex partition;
    Offset offset;
    bool operator==(const Position&) const = default;
    static void describe(auto& v, auto& m) {
      v.field(m.topic);
      v.field(m.partition);
      v.field(m.offset);
    }
  };
  WallMillis recovered_at;
  WallMillis since, until;  // What it wrote in between may be missing. `since` is 0 if all may be.
  bool in_transactions = false;
  std::string topics;               // that may lack it, as text
  std::vector<Position> positions;  // from which it continued
  bool operator==(const Hole&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.recovered_at);
    v.field(m.since);
    v.field(m.until);
    v.field(m.in_transactions);
    v.field(m.topics);
    v.field(m.positions);
  }
};

struct HoleNote {
  std::string group;
  std::optional<Hole> hole;  // none: it is over, or of an unknown version
  bool operator==(const HoleNote&) const = default;
};

bool is_hole_key(Bytes key);
EncodedRecord encode_hole(const HoleNote& note);
HoleNote decode_hole(Bytes key, std::optional<Bytes> value);

}  // namespace edgelog::broker::group
