#pragma once
// The offsets of one partition that have no row because they became dead letters. A letter is written before its
// batch commits, so after a kill and a repair its record may have a row all the same. This list is committed with the
// rows, and a replay writes only what it has. Pure.
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace edgelog::connect {

class Rejected {
 public:
  static constexpr std::size_t ranges_max = 500;

  Rejected() = default;
  // Reads its word in Stored::last_record. Without one, it knows nothing of the offsets before `next`.
  Rejected(std::string_view last_record, std::int64_t next);

  // Offsets ascend. Beyond its limit, it forgets the oldest.
  void add(std::int64_t offset);
  // Also true for the offsets of which it knows nothing, where the dead letter is the only evidence.
  bool may_have(std::int64_t offset) const;
  // " !SINCE", then for each range ",GAP+LENGTH".
  std::string word() const;

 private:
  struct Range {
    std::int64_t from, to;
  };
  std::int64_t since_ = 0;
  std::deque<Range> ranges_;
};

}  // namespace edgelog::connect
