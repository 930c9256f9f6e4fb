#pragma once
// What a changes source remembers about its last comparison. Format: connect/README.md.
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace edgelog::connect {

// The transactions that a PostgreSQL snapshot sees.
class Snapshot {
 public:
  // "xmin:xmax:xid,xid", as pg_current_snapshot() writes it.
  explicit Snapshot(std::string text = "");
  // `xid` has 32 bits and wraps around, so it must be from about the snapshot's time.
  bool sees(std::uint32_t xid) const;

 private:
  std::uint32_t next_ = 0;
  std::set<std::uint32_t> running_;
};

// Hashes of the catalog. They change with every DDL that can alter rows without logging a change.
struct Fingerprint {
  std::string columns, members, publication;
  bool operator==(const Fingerprint&) const = default;
};

// Keys whose last record in the topic may not be the table's row. Beyond its limit it contains every key.
struct UnsureKeys {
  bool all = false;
  std::set<std::uint64_t> hashes;

  // False if it contained the key already.
  bool add(std::string_view key);
  bool contains(std::string_view key) const;
  bool empty() const { return !all && hashes.empty(); }
};

// How far the topic was at some time. A topic that is behind this has lost records.
struct TopicMark {
  std::string position;  // of a record of ours; empty: no mark
  std::int64_t end = 0;  // of the first partition
  bool operator==(const TopicMark&) const = default;
};

struct Checkpoint {
  enum class Phase : char {
    fresh = 'f',  // the slot is new, and the first comparison is not finished
    lost = 'l',   // the same, after changes were lost
    stale = 's',  // a comparison is due
    equal = 'e',  // the topic and the slot's changes together give the table
  };
  Phase phase = Phase::fresh;
  std::string origin;  // system and timeline
  Fingerprint fingerprint;
  bool computed = false;           // the table had generated columns that are not logged
  std::string snapshot;            // of the comparison: the topic has the transactions that it sees
  std::uint64_t snapshot_lsn = 0;  // all of them committed before this
  std::string void_position;       // in the topic, from before a restore of the database
  UnsureKeys unsure;
  TopicMark topic = {};
};

std::string encode(const Checkpoint& checkpoint);
std::optional<Checkpoint> decode_checkpoint(const std::string& text);

}  // namespace edgelog::connect
