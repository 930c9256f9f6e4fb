#pragma once
// A generation is the part of the bucket that one timeline of a cluster writes to. A cluster that went back, or is a
// copy of another, begins a new one, so it never overwrites or sweeps what the original still needs. Pure functions.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/controller/records.h"
#include "common/base/time.h"

namespace edgelog::broker::tier {

// A record of the cluster's metadata.
struct Generation {
  std::string name;
  // Of the metadata log when this was written. A later leap ends the generation. -1: a restore made it, and no broker
  // has run in it yet.
  LeaderEpoch epoch{-1};
  std::vector<std::string> borrowed = {};  // Earlier generations, which this cluster only reads.
  std::vector<std::string> owned = {};     // Earlier generations that it has taken over, and sweeps.
  std::string successor = {};              // Another generation has taken this one over.

  bool descends_from(const std::string& other) const;
  bool operator==(const Generation&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.name);
    v.field(m.epoch);
    v.field(m.borrowed);
    v.field(m.owned);
    v.field(m.successor);
  }
};

// "2026-12-17-5f3a9c01d2e4"
std::string generation_name(WallMillis now, std::uint64_t random);
// The generation that follows `parent`, and borrows it and all before it.
Generation child_of(const Generation& parent, std::string name);
void take_over(Generation& generation);
// A cluster that finds a copy of itself in its generation begins one whose name has this ending.
inline constexpr std::string_view fork_ending = "-fork";
// The generations whose history a cluster claims: its own, and those that it has left as a fork. So a rehearsal claims
// nothing of the original's.
std::vector<std::string> claimed_by(const Generation& generation);

EncodedMetadata encode(const Generation& generation);
// The record by which a cluster notes that it has set aside the history of a generation that it took over.
EncodedMetadata inherited_record(std::string_view earlier);
bool is_generation(Bytes key);
std::optional<Generation> decode_generation(Bytes value);

}  // namespace edgelog::broker::tier
