#include "lake/reader/missing.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/iso8601.h"

namespace edgelog::ops {

std::string minute_in_utc(std::int64_t ms) { return text::format_iso8601(WallMillis{ms}).substr(0, 16) + 'Z'; }

std::string missing_sentence(const std::string& topic, std::int64_t from_ms, std::int64_t to_ms, bool is_certain) {
  const std::string start = from_ms < 0 ? "from before" : fmt::format("between {} and", minute_in_utc(from_ms));
  return fmt::format("events of {} {} {} {} missing", topic, start, minute_in_utc(to_ms),
                     is_certain ? "are" : "may be");
}

void add_missing(MissingPeriods& all, MissingPeriod period) {
  const auto is_same = [&period](const MissingPeriod& known) {
    return known.kind == period.kind && known.sentence == period.sentence;
  };
  if (std::ranges::any_of(all, is_same)) return;
  const auto place = std::ranges::upper_bound(all, period.from_ms, {}, &MissingPeriod::from_ms);
  all.insert(place, std::move(period));
}

std::optional<MissingPeriod> as_one(MissingPeriods all) {
  constexpr std::size_t named_max = 4;
  if (all.empty()) return std::nullopt;
  MissingPeriod one = std::ranges::min(all, {}, &MissingPeriod::kind);
  std::erase_if(all, [&one](const MissingPeriod& each) { return one.makes_incomplete() && !each.makes_incomplete(); });
  one.sentence.clear();
  for (std::size_t i = 0; i < all.size(); ++i) {
    one.from_ms = std::min(one.from_ms, all[i].from_ms);
    one.to_ms = std::max(one.to_ms, all[i].to_ms);
    if (i < named_max) one.sentence += (i == 0 ? "" : ", and ") + all[i].sentence;
  }
  if (all.size() > named_max) one.sentence += fmt::format(", and more until {}", minute_in_utc(one.to_ms));
  return one;
}

Result<std::string> accept_missing(const MissingPeriods& all, bool is_partial_accepted) {
  const auto missing = as_one(all);
  if (!missing) return std::string();
  if (is_partial_accepted || !missing->makes_incomplete()) return missing->error().what;
  return Error{Code::io, fmt::format("{}. Add --partial to go on without them, or choose a period from {} on",
                                     missing->error().what, minute_in_utc(next_minute_ms(missing->to_ms - 1)))};
}

}  // namespace edgelog::ops
