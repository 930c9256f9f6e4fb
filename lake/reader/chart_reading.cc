#include "lake/reader/chart_reading.h"

#include "lake/reader/numbers.h"
#include "ops/model/happened.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t charted_result_bytes_max = 128 << 20, charted_result_overhead_bytes = 150;

// The chart of one device also lists its other fields.
Result<History> read_archive(Cluster& cluster, const Search& search, Prefer prefer, SeriesByKey& series) {
  lake::Selection selection = selection_of(search);
  selection.keys.clear();
  for (const auto& [key, one] : series) selection.keys.push_back(key);
  auto history = History::open(cluster, search.topic, std::move(selection), prefer, QueryResults::included);
  if (!history || history->archive().has_results()) return history;
  std::vector<std::string> fields;
  if (series.size() > 1) fields = {series.begin()->second.field()};
  TRY(visit_numbers(history->archive(), fields, [&series](const ArchivedNumber& number) {
    series.find(number.key)->second.add_number(number.field, number.at_ms, number.value, number.is_state);
  }));
  return history;
}

}  // namespace

// If a file cannot be read, the log may still have its events.
Status ChartReading::begin(std::vector<Range>& ranges) {
  SeriesByKey empty;
  for (const auto& [key, one] : series_) empty.try_emplace(key, one.field(), one.step_ms());
  auto history = read_archive(cluster_, search_, Prefer::lake, series_);
  if (!history && history.error().code != Code::timeout) {
    series_.swap(empty);
    history = read_archive(cluster_, search_, Prefer::log, series_);
  }
  if (!history) return history.error();
  // Only the record that is made of a result's row has its key.
  if (history->archive().has_results()) return look_back_.open(cluster_, search_, ranges, {});
  look_back_.keep_to_log(ranges);
  history->archive().leave_to_log(ranges);
  look_back_.adopt(cluster_, search_, *history);
  return Ok{};
}

void ChartReading::add(const EventView& event) {
  const auto found = series_.find(event.key());
  if (found == series_.end()) return;
  if (const auto result = text::read_result(event.value(), [&](const char* name) { return event.header(name); }))
    add_result(event, found->first, *result);
  else if (search_.matches(event))
    found->second.add(event);
}

// A correction also replaces a result if it lacks the text that is searched for.
void ChartReading::add_result(const EventView& event, std::string_view key,
                              const text::WindowResult<std::string_view>& result) {
  const Filter without_text{
      search_.filter.key, search_.filter.whole_key, {}, search_.filter.from_ms, search_.filter.to_ms};
  if (!without_text.matches(event) || (search_.also && !search_.also(event))) return;
  has_corrections_ |= result.retracted || result.replaces > 0 || !event.header(text::correction_header).empty();
  std::vector<ResultRow>& rows = results_[{result.window_ms, key, std::string(result.query)}];
  if (result.row == 0) {
    for (const ResultRow& row : rows) result_bytes_ -= row.value.size();
    rows.clear();
  }
  if (result.retracted || !search_.filter.matches(event)) return;
  rows.push_back({when_happened(event).at_ms, std::string(event.value())});
  result_bytes_ += event.value().size();
}

void ChartReading::chart_results() {
  for (const auto& [place, rows] : std::exchange(results_, {}))
    for (const ResultRow& row : rows) {
      EventView event{.partition = PartitionIndex{0}, .time_ms = row.happened_ms, .record = {}};
      event.record.value = as_bytes(row.value);
      series_.find(std::get<std::string_view>(place))->second.add(event);
    }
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

// Where retention has overtaken it, the lake has the rest.
Status ChartReading::read_records(Range& range) {
  Reader reader(cluster_);
  reader.select_sites(search_.site_tags());
  reader.select_period(search_.period());
  const Reader::Visit take = [&](const EventView& event) {
    if (!look_back_.repeats(event)) add(event);
    return true;
  };
  const std::int64_t began = range.from;
  TRY(reader.read_retrying(search_.topic, range, take));
  if (!reader.was_overtaken()) return Ok{};
  TRY(look_back_.renew(cluster_));
  if (look_back_.end(range.partition) > began) range.from = began;
  return Ok{};
}

Status ChartReading::read_range(Range& range, Instant deadline) {
  while (range.size() > 0 && (!results_.empty() || io::boottime_now() < deadline)) {
    TRY(range.from < look_back_.end(range.partition) ? read_rows(range) : read_records(range));
    if (result_bytes_ + results_.size() * charted_result_overhead_bytes > charted_result_bytes_max)
      return Error{Code::invalid, "This period has too many results for a chart. Choose a shorter one."};
  }
  return Ok{};
}

// The rows that a restore has taken from the log come first, since the log may correct them.
Status ChartReading::read_until(std::vector<Range>& ranges, Instant deadline) {
  for (const bool lost : {true, false})
    for (Range& range : ranges)
      if (is_lost(range.partition) == lost) TRY(read_range(range, deadline));
  chart_results();
  return Ok{};
}

}  // namespace edgelog::ops
