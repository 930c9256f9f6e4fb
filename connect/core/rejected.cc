#include "connect/core/rejected.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::connect {

// An operator may have moved the offset back, and the records from there on are then judged again.
Rejected::Rejected(std::string_view last_record, std::int64_t next) : since_(next) {
  const std::size_t at = last_record.find(" !");
  if (at == std::string_view::npos) return;
  std::string_view rest = last_record.substr(at + 2);
  rest = rest.substr(0, rest.find(' '));
  const auto take = [&](char end) {
    return std::clamp<std::int64_t>(text::number_in<std::int64_t>(text::take_until(rest, end)), 0, next);
  };
  since_ = take(',');
  for (std::int64_t end = since_; !rest.empty();) {
    const std::int64_t from = end + take('+');
    end = std::min(from + take(','), next);
    if (from >= end) break;
    ranges_.push_back({from, end});
  }
}

void Rejected::add(std::int64_t offset) {
  const std::int64_t end = ranges_.empty() ? since_ : ranges_.back().to;
  if (offset < end) return;
  if (offset > end || ranges_.empty()) ranges_.push_back({offset, offset});
  ++ranges_.back().to;
  if (ranges_.size() <= ranges_max) return;
  since_ = ranges_.front().to;
  ranges_.pop_front();
}

bool Rejected::may_have(std::int64_t offset) const {
  return offset < since_ ||
         std::ranges::any_of(ranges_, [&](const Range& range) { return offset >= range.from && offset < range.to; });
}

std::string Rejected::word() const {
  std::string word = fmt::format(" !{}", since_);
  std::int64_t end = since_;
  for (const auto& [from, to] : ranges_) {
    word += fmt::format(",{}+{}", from - end, to - from);
    end = to;
  }
  return word;
}

}  // namespace edgelog::connect
