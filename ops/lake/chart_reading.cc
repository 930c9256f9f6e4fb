#include "ops/lake/chart_reading.h"

#include "common/text/refill.h"
#include "ops/lake/numbers.h"

namespace edgelog::ops {

Status ChartReading::open_archive() {
  lake::Selection selection = selection_of(search_);
  selection.keys.clear();
  for (const auto& [key, one] : series_) selection.keys.push_back(key);
  auto archive = Archive::open(cluster_, search_.topic, std::move(selection), Prefer::lake);
  if (!archive) return archive.error();
  archive_ = std::move(*archive);
  return Ok{};
}

// The chart of one device also lists its other fields.
Status ChartReading::begin(std::vector<Range>& ranges) {
  TRY(open_archive());
  look_back_.keep_to_log(ranges);
  archive_->leave_to_log(ranges);
  TRY(resume(ranges));
  std::vector<std::string> fields;
  if (series_.size() > 1) fields = {series_.begin()->second.field()};
  return visit_numbers(*archive_, fields, [this](const ArchivedNumber& number) {
    series_.find(number.key)->second.add_number(number.field, number.at_ms, number.value, number.is_state);
  });
}

Status ChartReading::resume(std::vector<Range>& ranges) { return look_back_.open(cluster_, search_, ranges); }

void ChartReading::add(const EventView& event) {
  const auto found = series_.find(event.key());
  if (found != series_.end() && search_.matches(event)) found->second.add(event);
}

// The search keeps no event, so it sees each row once.
Status ChartReading::read_rows(Range& range) {
  const auto take = [this](const EventView& event) {
    add(event);
    return false;
  };
  Range part{range.partition, range.from, std::min(range.to, look_back_.end(range.partition))};
  TRY(look_back_.read_some({.topic = search_.topic, .filter = {}, .also = take}, part, 0));
  range.from = part.from;
  return Ok{};
}

// A later step asks the lake only if it meets a refilled record, whose row the first step may have counted. Where
// retention has overtaken it, the lake has the rest.
Status ChartReading::read_records(Range& range) {
  Reader reader(cluster_);
  reader.select_sites(search_.site_tags());
  reader.select_period(search_.period());
  std::optional<std::int64_t> refilled_at;
  const Reader::Visit take = [&](const EventView& event) {
    if (!archive_ && !event.header(text::refill_header).empty())
      refilled_at = event.offset;
    else if (!archive_ || !archive_->repeats(event))
      add(event);
    return !refilled_at;
  };
  const std::int64_t began = range.from;
  TRY(reader.read_retrying(search_.topic, range, take));
  if (refilled_at) {
    range.from = *refilled_at;
    return open_archive();
  }
  if (!reader.was_overtaken()) return Ok{};
  TRY(look_back_.renew(cluster_));
  if (look_back_.end(range.partition) > began) range.from = began;
  return Ok{};
}

Status ChartReading::read_until(std::vector<Range>& ranges, Instant deadline) {
  for (Range& range : ranges)
    while (range.size() > 0 && io::boottime_now() < deadline)
      TRY(range.from < look_back_.end(range.partition) ? read_rows(range) : read_records(range));
  return Ok{};
}

}  // namespace edgelog::ops
