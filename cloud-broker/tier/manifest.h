#pragma once
// A manifest lists the objects that hold a partition's records, in the order of their offsets and without a gap (T2).
// Runs of older entries are folded into pages, so that an upload rewrites little. docs/internals/formats.md, "Bucket",
// has the bytes. Pure functions.
#include <cstdint>
#include <string>
#include <vector>

#include "cloud-broker/controller/tiers.h"
#include "cloud-broker/log/manifest.h"
#include "cloud-broker/tier/writers.h"

namespace edgelog::broker::tier {

// An object of batches, or a page that lists such objects; then the figures are those of all of them.
struct Entry {
  std::string key;
  bool page = false;
  Offset base, end;  // what the object holds beyond these does not count
  std::uint64_t bytes = 0, stored_bytes = 0;
  std::uint32_t footer_bytes = 0;  // the last so many of an object
  std::int64_t max_timestamp = -1;
  std::int64_t first_append_ms = -1, last_append_ms = -1;  // neither is earlier than the truth
  bool operator==(const Entry&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.key);
    v.field(m.page);
    v.field(m.base);
    v.field(m.end);
    v.field(m.bytes);
    v.field(m.stored_bytes);
    v.field(m.footer_bytes);
    v.field(m.max_timestamp);
    v.field(m.first_append_ms);
    v.field(m.last_append_ms);
  }
};

// A page has the same form, with only its key and its entries set.
struct Manifest {
  std::string key;  // its own
  Offset start{0}, end{0};
  std::vector<Entry> entries;               // the first one is a page only while that cannot be read
  std::vector<disklog::EpochStart> epochs;  // that begin below `end`
  std::string producers;                    // the key of the producers as they were at `end`; empty: there are none
  Writers writers = {};
  Offset compacted{0};  // Values may be missing for the sake of records below this offset.
  static void describe(auto& v, auto& m) {
    v.field(m.key);
    v.field(m.start);
    v.field(m.end);
    v.field(m.entries);
    v.field(m.epochs);
    v.field(m.producers);
    v.field(m.writers);
    v.field(m.compacted);
  }
};

Buffer encode(const Manifest& manifest);
// Errors: corrupt (also for the manifest of another key), unsupported (of a newer version).
Result<Manifest> decode_manifest(Bytes stored, const std::string& key);

// The object that Manifest::producers names holds a Producers::snapshot() without open or aborted transactions.
Buffer encode_producers(Bytes snapshot, Offset end);
Result<Buffer> decode_producers(Bytes stored, const std::string& key);

// Takes the place of a manifest that is lost, up to `end`. It names the lost one as a page, so nothing that this listed
// is swept, and all is readable again if an operator puts it back.
Manifest stand_in(const Tier& lost, Offset end);

// The record that commits `manifest` as the successor of `latest`. `epoch`: that of the leader which made it.
Tier successor(const Tier& latest, const Manifest& manifest, LeaderEpoch epoch);

}  // namespace edgelog::broker::tier
