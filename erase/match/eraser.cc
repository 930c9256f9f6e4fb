#include "erase/match/eraser.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <unordered_map>

#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

bool lacks_fields(const Rows& rows, std::size_t row) {
  return rows.cell(fixed::raw, row) || rows.cell(fixed::tombstone, row) == 1;
}

// A nested column only repeats a value, and older rows lack it.
bool holds_users_data(std::size_t index, const Column& column) {
  if (column.nested || column.type == Type::time) return false;
  return index == fixed::site || index == fixed::device || index >= fixed::misfits;
}

// A row is counted once, under the first column that has the value of a condition which it does not meet exactly.
template <class Finding>
Finding reason_for_loose(std::span<const Finding> findings) {
  std::set<std::size_t> exact;
  for (const Finding& finding : findings)
    if (finding.hit.exact) exact.insert(finding.hit.term);
  return *std::ranges::min_element(findings, {}, [&](const Finding& each) {
    return std::pair(exact.contains(each.hit.term), each.hit.element == 0);
  });
}

}  // namespace

bool Reach::has_written(const Rows& rows, std::size_t row) const {
  const auto partition = static_cast<std::size_t>(rows.cell(fixed::partition, row).value_or(-1));
  return all_rows || (partition < ends.size() && rows.cell(fixed::offset, row) < ends[partition]);
}

bool Reach::has(const Rows& rows, std::size_t row) const {
  if (has_written(rows, row)) return true;
  // A time before 2000 comes from a clock that was never set, and says nothing of when the event happened.
  constexpr std::int64_t year_2000_ms = 946'684'800'000;
  const std::int64_t arrival_ms = rows.cell(fixed::arrival_time, row).value_or(0) / 1000;
  return arrived_by && arrival_ms >= year_2000_ms && arrival_ms <= arrived_by->value();
}

Eraser::Eraser(std::vector<Erasure> erasures) {
  erasures_.reserve(erasures.size());
  for (Erasure& erasure : erasures) add(std::move(erasure));
}

void Eraser::add(Erasure erasure) {
  for (std::size_t index = 0; const Condition& condition : erasure.request.conditions) {
    matcher_.add(erasure.request, condition);
    terms_.push_back({erasures_.size(), index++});
  }
  erasures_.push_back(std::move(erasure));
}

bool Eraser::is_from_before(const Erasure& erasure, const Rows& rows, std::size_t row, bool is_result) const {
  const Request& request = erasure.request;
  const ResultSpan span = request.results.value_or(ResultSpan{});
  const std::int64_t time_ms = rows.cell(fixed::event_time, row).value_or(0) / 1000;
  if (span.open_from && time_ms >= span.open_from->value() && results_.is_replaceable(rows, row))
    return erasure.reach.has_written(rows, row);
  if (erasure.reach.has(rows, row)) return true;
  // Offsets say nothing of an import or a refill, which may bring the same past again. A refill keeps its arrival time.
  const bool is_earlier_refill = results_.has_refill_header(rows, row) &&
                                 rows.cell(fixed::arrival_time, row).value_or(0) / 1000 <= request.made.value();
  if (time_ms <= request.made.value() && (is_earlier_refill || results_.has_import_header(rows, row))) return true;
  // Nor of a result: it may be computed at any time, and into a topic that was restored or created again.
  const WallMillis until{request.made.value() + (span.open_from ? 0 : span.back_ms)};
  return is_result && Reach{.arrived_by = until}.has(rows, row);
}

bool Eraser::applies(const Erasure& erasure, const Rows& rows, std::size_t row) const {
  const Request& request = erasure.request;
  const bool is_result = request.results || results_.has_query_header(rows, row);
  if (!is_from_before(erasure, rows, row, is_result)) return false;
  const ResultSpan span = request.results.value_or(ResultSpan{});
  const auto time_us = rows.cell(fixed::event_time, row);
  if (!request.from && !request.to) return true;
  if (!time_us) return false;
  const std::int64_t start = *time_us / 1000;
  const auto stated_end = is_result ? results_.window_end_ms(rows, row) : std::nullopt;
  const std::int64_t end = std::max(start + 1, stated_end.value_or(start + span.window_ms));
  const std::int64_t from = request.from.value_or(WallMillis{INT64_MIN}).value();
  const std::int64_t to = request.to.value_or(WallMillis{INT64_MAX}).value();
  if (end <= from || start - span.back_ms >= to) return false;
  // A window that reaches beyond the period may get another holder's events later. A sink's row has no offset, but its
  // table is searched when the request arrives.
  const bool is_shared = span.open_from && (start < from || end > to) && results_.is_replaceable(rows, row);
  return !is_shared || erasure.reach.has_written(rows, row) || rows.cell(fixed::offset, row) == -1;
}

// The request is stored after its import, so the reach has that too, and only the arrival tells them apart.
bool Eraser::is_replaced(const Erasure& erasure, std::size_t term, const Rows& rows, std::size_t row) const {
  const auto [from, to] = erasure.request.replaced->periods[terms_[term].condition];
  const auto time_us = rows.cell(fixed::event_time, row);
  if (!time_us || *time_us / 1000 < from.value() || *time_us / 1000 >= to.value()) return false;
  const auto arrival_us = rows.cell(fixed::arrival_time, row);  // A sink's table may lack it, also for the new rows.
  if (arrival_us && *arrival_us / 1000 <= erasure.request.made.value()) return true;
  return !results_.has_import_header(rows, row) && erasure.reach.has(rows, row);
}

void Eraser::note(Finding finding, const Rows& rows, std::vector<Finding>& findings) const {
  finding.erasure = terms_[finding.hit.term].erasure;
  const Erasure& erasure = erasures_[finding.erasure];
  const bool is_key = finding.hit.exact && finding.column == fixed::device;  // and not a field that is named so
  const bool counts = erasure.request.replaced ? is_key && is_replaced(erasure, finding.hit.term, rows, finding.row)
                                               : applies(erasure, rows, finding.row);
  if (counts) findings.push_back(finding);
}

void Eraser::search_column(std::size_t index, const Column& column, const Rows& rows, std::vector<Finding>& findings) {
  const Cells& cells = rows.columns[index];
  const Matcher::Hits in_name = matcher_.in_name(column);
  std::unordered_map<std::int64_t, Matcher::Hits> known;
  for (std::size_t i = 0; i < cells.rows.size(); ++i) {
    const auto [entry, added] = known.try_emplace(cells.values[i]);
    if (added)
      (entry->second = matcher_.in_cell(index, column, cells, cells.values[i])).insert(in_name.begin(), in_name.end());
    for (const Matcher::Hit& hit : entry->second)
      note({cells.rows[i], 0, hit, index, !in_name.empty()}, rows, findings);
  }
}

void Eraser::search_keys(const Rows& rows, std::vector<Finding>& findings) {
  const Cells &sites = rows.columns[fixed::site], &devices = rows.columns[fixed::device];
  std::map<std::pair<std::optional<std::int64_t>, std::int64_t>, Matcher::Hits> known;
  for (std::size_t i = 0; i < devices.rows.size(); ++i) {
    const auto site = sites.at(devices.rows[i]);
    const auto [entry, added] = known.try_emplace({site, devices.values[i]});
    if (added)
      entry->second =
          matcher_.in_key((site ? std::string(sites.text(*site)) + "/" : "").append(devices.text(devices.values[i])));
    for (const Matcher::Hit& hit : entry->second) note({devices.rows[i], 0, hit, fixed::device, false}, rows, findings);
  }
}

Eraser::Match Eraser::match_of(std::span<const Finding> findings, const Rows& rows) const {
  const Request& request = erasures_[findings[0].erasure].request;
  if (request.replaced) return Match::named;
  std::set<std::size_t> met, met_outside_lists;
  std::map<std::size_t, std::map<std::uint32_t, std::set<std::size_t>>> in_lists;  // By column and element.
  for (const Finding& finding : findings) {
    met.insert(finding.hit.term);
    if (finding.hit.exact)
      (finding.hit.element == 0 ? met_outside_lists : in_lists[finding.column][finding.hit.element])
          .insert(finding.hit.term);
  }
  if (met.size() < request.conditions.size()) return Match::none;
  if (request.anywhere || (request.version == 1 && lacks_fields(rows, findings[0].row))) return Match::named;
  std::set<std::size_t> exact = met_outside_lists;
  for (const auto& [column, elements] : in_lists) {
    const auto count = [](const auto& element) { return element.second.size(); };
    const std::set<std::size_t>& best = std::ranges::max_element(elements, {}, count)->second;
    exact.insert(best.begin(), best.end());
  }
  return exact.size() == met.size() ? Match::named : Match::loose;
}

void Eraser::note_named(std::span<const Finding> findings) {
  const Request& request = erasures_[findings[0].erasure].request;
  ++found_[request.id].rows;
  namings_.emplace_back(findings[0].row, &request);
  for (const Finding& finding : findings)
    if (finding.hit.exact || request.anywhere)
      met_hashes_.insert(request.conditions[terms_[finding.hit.term].condition].digests[finding.hit.digest].hash);
}

std::vector<Eraser::Match> Eraser::find(const Columns& columns, const Rows& rows) {
  namings_.clear();
  matcher_.use(columns);
  results_ = ResultColumns(columns);
  std::vector<Finding> findings;
  for (std::size_t i = 0; i < std::min(columns.size(), rows.columns.size()); ++i)
    if (holds_users_data(i, columns[i])) search_column(i, columns[i], rows, findings);
  if (rows.uses(fixed::device) && matcher_.wants_keys()) search_keys(rows, findings);
  const auto group_of = [](const Finding& finding) { return std::pair(finding.row, finding.erasure); };
  std::ranges::stable_sort(findings, {}, group_of);

  std::vector<Match> matches(rows.count, Match::none);
  std::vector<Finding> loose;
  for (auto from = findings.begin(); from != findings.end();) {
    const auto to =
        std::find_if(from, findings.end(), [&](const Finding& next) { return group_of(next) != group_of(*from); });
    const Match match = match_of({from, to}, rows);
    matches[from->row] = std::max(matches[from->row], match);
    if (match == Match::named) note_named({from, to});
    if (match == Match::loose) loose.push_back(reason_for_loose<Finding>({from, to}));
    from = to;
  }
  for (const Finding& finding : loose)  // A reply must not repeat a name that has the value.
    if (matches[finding.row] == Match::loose)
      ++found_[erasures_[finding.erasure].request.id]
            .elsewhere[finding.in_name ? column_names : columns[finding.column].name];
  return matches;
}

std::size_t Eraser::erase(const Columns& columns, Rows& rows) {
  const std::vector<Match> matches = find(columns, rows);
  std::vector<std::uint32_t> kept;
  for (std::uint32_t row = 0; row < rows.count; ++row)
    if (matches[row] != Match::named) kept.push_back(row);
  const std::size_t removed = rows.count - kept.size();
  if (removed > 0) rows.rearrange(kept);
  return removed;
}

}  // namespace edgelog::lake
