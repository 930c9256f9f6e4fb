#pragma once
// What the journal says of a partition's metadata: one struct per kind of change. A MetaEntry is its encoded form; the
// first four numbers are all that format 1 has.
#include <type_traits>
#include <vector>

#include "cloud-broker/log/journal.h"
#include "cloud-broker/log/manifest.h"

namespace edgelog::broker::disklog {

struct Created {
  static constexpr MetaKind kind = MetaKind::created;
  Offset base;
  static void fields(auto& c, auto&& f) { f(c.base); }
};

struct Removed {
  static constexpr MetaKind kind = MetaKind::removed;
  static void fields(auto&, auto&&) {}
};

// A new active segment begins at `base`.
struct Rolled {
  static constexpr MetaKind kind = MetaKind::rolled;
  Offset base;
  std::uint32_t version = 0;
  std::uint64_t closed_bytes = 0;     // of the segment before it
  std::int64_t closed_append_ms = 0;  // its last append
  static void fields(auto& c, auto&& f) { f(c.base), f(c.version), f(c.closed_bytes), f(c.closed_append_ms); }
};

struct LogStart {
  static constexpr MetaKind kind = MetaKind::log_start;
  Offset offset;
  static void fields(auto& c, auto&& f) { f(c.offset); }
};

// Segments that end at or before `through` are deleted.
struct Trimmed {
  static constexpr MetaKind kind = MetaKind::trimmed;
  Offset through;
  static void fields(auto& c, auto&& f) { f(c.through); }
};

// Compaction replaced the segments in [base, end) by one.
struct Replaced {
  static constexpr MetaKind kind = MetaKind::replaced;
  Offset base, end;
  std::uint32_t version = 0;
  std::uint64_t bytes = 0;
  static void fields(auto& c, auto&& f) { f(c.base), f(c.end), f(c.version), f(c.bytes); }
};

struct Horizon {
  static constexpr MetaKind kind = MetaKind::horizon;
  Offset at;
  std::int8_t producers = 0;  // ProducerKind
  Offset before;
  LeaderEpoch epoch{-1};  // of the leader that decided it
  static void fields(auto& c, auto&& f) { f(c.at), f(c.producers), f(c.before), f(c.epoch); }
};

struct Mark {
  static constexpr MetaKind kind = MetaKind::mark;
  Offset offset;
  std::int64_t ms = 0;
  static void fields(auto& c, auto&& f) { f(c.offset), f(c.ms); }
};

// A leader epoch begins. It takes no offset. Format 2.
struct MarkerChange {
  static constexpr MetaKind kind = MetaKind::marker;
  LeaderEpoch epoch;
  Offset start;
  std::vector<NodeId> voters;
  static void fields(auto& c, auto&& f) { f(c.epoch), f(c.start), f(c.voters); }
};

// The replica knows of this epoch, and voted for `candidate` in it (-1: for nobody). Format 2.
struct Vote {
  static constexpr MetaKind kind = MetaKind::vote;
  LeaderEpoch epoch;
  NodeId candidate{-1};
  VoteFloor floor = {};
  static void fields(auto& c, auto&& f) {
    f(c.epoch), f(c.candidate), f(c.floor.set), f(c.floor.epoch), f(c.floor.end);
  }
};

// What follows `to` is gone, and so are markers above `epoch`. The segment that held `to` is closed there, and a new
// one begins, under a version that no file has had: what the old files hold behind `to` never comes back. Format 2.
struct Truncated {
  static constexpr MetaKind kind = MetaKind::truncated;
  Offset to;
  LeaderEpoch epoch{-1};
  Offset closed{-1};  // base of the segment that ends there now; -1: none is left
  std::uint64_t closed_bytes = 0;
  std::int64_t closed_max_timestamp = -1;
  std::uint32_t version = 0;  // of the new segment
  static void fields(auto& c, auto&& f) {
    f(c.to), f(c.epoch), f(c.closed), f(c.closed_bytes), f(c.closed_max_timestamp), f(c.version);
  }
};

// Everything before is gone, whatever it was: the log begins again at `base`, empty, in a segment of a version that no
// file has had. A copy of the leader's log follows. Format 2.
struct Restarted {
  static constexpr MetaKind kind = MetaKind::restarted;
  Offset base;
  std::uint32_t version = 0;
  std::int64_t tiered = 0;  // so many offsets before `base` are not deleted, but only in the bucket
  static void fields(auto& c, auto&& f) { f(c.base), f(c.version), f(c.tiered); }
};

// Offsets may jump in this segment: it is a copy of a compacted log. Format 2.
struct Holes {
  static constexpr MetaKind kind = MetaKind::holes;
  Offset segment;
  static void fields(auto& c, auto&& f) { f(c.segment); }
};

namespace detail {
inline std::int64_t* classic(MetaEntry& entry, std::size_t number) {
  std::int64_t* const all[] = {&entry.a, &entry.b, &entry.c, &entry.d};
  return number < 4 ? all[number] : nullptr;
}
}  // namespace detail

template <class Change>
MetaEntry pack(const PartitionId& partition, std::uint64_t number, const Change& change) {
  MetaEntry out{partition, number, static_cast<std::int8_t>(Change::kind)};
  std::size_t next = 0;
  const auto put = [&](std::int64_t value) {
    std::int64_t* const place = detail::classic(out, next++);
    place != nullptr ? void(*place = value) : out.more.push_back(value);
  };
  Change::fields(change, [&](const auto& field) {
    if constexpr (requires { field.value(); })
      put(field.value());
    else if constexpr (requires { field.size(); })
      for (const auto& each : field) out.more.push_back(each.value());
    else
      put(static_cast<std::int64_t>(field));
  });
  return out;
}

template <class Change>
Change unpack(const MetaEntry& entry) {
  Change out;
  MetaEntry from = entry;
  std::size_t next = 0, more = 0;
  const auto take = [&](std::int64_t missing) {
    if (const std::int64_t* const place = detail::classic(from, next++)) return *place;
    return more < from.more.size() ? from.more[more++] : missing;
  };
  Change::fields(out, [&](auto& field) {
    using Field = std::remove_reference_t<decltype(field)>;
    if constexpr (requires { field.value(); }) {
      field = Field{static_cast<typename Field::rep>(take(field.value()))};
    } else if constexpr (requires { field.size(); }) {
      using Each = typename Field::value_type;
      for (; more < from.more.size(); ++more) field.push_back(Each{static_cast<typename Each::rep>(from.more[more])});
    } else {
      field = static_cast<Field>(take(static_cast<std::int64_t>(field)));
    }
  });
  return out;
}

}  // namespace edgelog::broker::disklog
