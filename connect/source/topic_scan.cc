#include "connect/source/topic_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace edgelog::connect {

Status TopicScan::begin(std::optional<std::int64_t> tail) {
  generation_ = reader_.generation();
  const auto places = TAKE(reader_.partitions(topic_));
  std::vector<std::pair<Place, std::int64_t>> from;
  for (const Place& place : places) {
    const auto ends = TAKE(reader_.ends(place));
    from.emplace_back(place, tail ? std::max(ends.first, ends.end - *tail) : ends.first);
  }
  return reader_.read_from(from);
}

Status TopicScan::progress(const std::string& state, const std::string& what) {
  if (stop_) return Error{Code::closed, "stopping"};
  report_.state(state, what);
  return keep_alive();
}

Status TopicScan::catch_up(const Take& take, bool wait_forever) {
  constexpr int turns_per_report = 20;
  const auto ends = TAKE(reader_.high_watermarks());
  const auto behind = [&](const auto& end) { return reader_.positions().at(end.first) < end.second; };
  Positions reported = reader_.positions();
  for (int turns = 1, stalls = 0; generation_ == reader_.generation(); ++turns) {
    if (std::none_of(ends.begin(), ends.end(), behind)) return Ok{};
    std::vector<Record> records;
    reader_.poll(10'000, 8 << 20, milliseconds(100), records);
    for (const Record& record : records) TRY(take(record));
    if (turns % turns_per_report != 0 && !stop_) continue;
    TRY(reader_.usable());
    if (std::exchange(reported, reader_.positions()) != reader_.positions())
      TRY(progress("running", fmt::format("reading topic {}", topic_)));
    else if (!wait_forever && ++stalls == 5)
      return Error{Code::timeout, fmt::format("topic {} cannot be read to its end", topic_)};
    else if (reader_.problem().empty())
      TRY(progress("waiting",
                   fmt::format("topic {} cannot be read to its end: is another producer's transaction open?", topic_)));
    else
      TRY(progress("waiting", reader_.problem()));
  }
  return Error{Code::io, fmt::format("topic {} was reassigned or truncated while it was read", topic_)};
}

}  // namespace edgelog::connect
