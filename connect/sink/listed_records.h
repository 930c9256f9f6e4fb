#pragma once
// Fetches the records of a replay with the sink's own reader, which must begin again afterwards. One thread.
#include <functional>
#include <set>
#include <span>

#include "connect/port/replays.h"

namespace edgelog::connect {

// Each record keeps the whole response in memory that brought it.
inline constexpr std::size_t fetched_records_max = 250;

// What a later record replaces at the destination.
enum class Replaces : unsigned char { nothing, results, rows_of_its_key };

struct Fetch {
  const Place& place;
  std::span<const ListedRecord> listed;
  std::int64_t end;  // The destination has no record from this offset on.
  Replaces replaces;
  std::function<bool()> going_on;
};

struct Fetched {
  std::vector<Record> records;        // without those that a later one has replaced
  std::set<std::int64_t> superseded;  // the offsets of those

  // For each of `listed`, whether the log still has it. A superseded record gets the given fate.
  std::string fates(std::span<const ListedRecord> listed, char of_superseded) const;
};

// For a partition that this worker does not have. It returns nothing if another worker may have it.
std::optional<char> fate_of_unassigned(LogReader& reader, const std::vector<std::string>& topics, const Place& place);

// Where records can be replaced, it reads everything up to the end.
Result<Fetched> fetch_listed(LogReader& reader, const Fetch& fetch);

// Passes on all that the log still has of a partition before `end`, in order, some records at a time.
Status read_partition(LogReader& reader, const Place& place, std::int64_t end, const std::function<bool()>& going_on,
                      const std::function<Status(std::vector<Record>&)>& take);

}  // namespace edgelog::connect
