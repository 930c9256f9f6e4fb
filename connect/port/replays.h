#pragma once
// The records that `edgelog replay` has listed for one sink; ops/kafka/replays.h has the contract. One thread.
#include <map>

#include "connect/port/log.h"

namespace edgelog::connect {

struct ListedRecord {
  std::int64_t offset = 0, at_ms = 0;
};

// What has become of a listed record. A text with one for each record is stored in the sink's database.
namespace fate {
inline constexpr char replayed = '.', missing = 'm', rejected = 'r', too_late = 't', not_read = 'n', muted = 'a';
}

struct Replay {
  std::int64_t id = 0;
  std::string topic;
  std::map<std::int32_t, std::vector<ListedRecord>> records;  // by partition, in the order of their offsets
  std::map<std::int32_t, std::string> fates = {};             // likewise
};

// This one has no request, which suits a trial.
class Replays {
 public:
  virtual ~Replays() = default;
  // The first request after the mark, which must be committed. There is none while the list cannot be read.
  virtual std::optional<Replay> next(std::int64_t /*mark*/) { return std::nullopt; }
  virtual Status report(const Replay& /*replay*/) { return Ok{}; }
  // A sink without a database commits its mark beside its offsets, as mark_metadata() writes it.
  virtual Result<std::int64_t> mark_in_group() { return 0; }
};

inline constexpr std::string_view mark_metadata_prefix = R"({"v":1,"replayed":)";
inline std::string mark_metadata(std::int64_t mark) {
  return mark == 0 ? "" : std::string(mark_metadata_prefix) + std::to_string(mark) + '}';
}

}  // namespace edgelog::connect
