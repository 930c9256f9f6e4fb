#pragma once
// Where things lie in the data directory (docs/internals/formats.md, "Broker's data directory"). Pure functions.
#include <bit>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/ids.h"

namespace edgelog::broker {

struct PartitionId {
  Uuid topic{};
  PartitionIndex index{};
  // The default operators would call memcmp() at each step of every search in a map.
  bool operator==(const PartitionId& other) const { return std::is_eq(*this <=> other); }
  std::strong_ordering operator<=>(const PartitionId& other) const {
    static_assert(std::endian::native == std::endian::little);
    using Halves = std::array<std::uint64_t, 2>;
    const auto mine = std::bit_cast<Halves>(topic), theirs = std::bit_cast<Halves>(other.topic);
    if (mine[0] != theirs[0]) return __builtin_bswap64(mine[0]) <=> __builtin_bswap64(theirs[0]);
    if (mine[1] != theirs[1]) return __builtin_bswap64(mine[1]) <=> __builtin_bswap64(theirs[1]);
    return index <=> other.index;
  }
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.topic);
    v.field(m.index);
  }
};

namespace disklog {

inline constexpr std::string_view partitions_directory = "partitions";
inline constexpr std::string_view journal_directory = "journal";
inline constexpr std::string_view checkpoint_slots = "checkpoint";  // checkpoint.0 and .1
inline constexpr std::string_view meta_file = "meta";
inline constexpr std::string_view lock_file = "lock";

std::string hex(const Uuid& id);
std::optional<Uuid> parse_hex(std::string_view text);

std::string partition_name(const PartitionId& id);  // <32 hex digits>-<index>
std::optional<PartitionId> parse_partition_name(std::string_view name);
std::string partition_path(const PartitionId& id);  // partitions/<name>

// A segment is known by its first offset and a version, which compaction counts up.
std::string segment_name(Offset base, std::uint32_t version);  // 20 digits, '.', version, ".log"
std::string index_name(Offset base, std::uint32_t version);    // the same with ".index"
std::uint32_t version_in(std::string_view name);               // of a segment or index; 0: neither
std::string snapshot_name(Offset end);                         // 20 digits, ".producers"
std::string journal_path(std::uint32_t slot);

}  // namespace disklog
}  // namespace edgelog::broker
