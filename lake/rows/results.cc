#include "lake/rows/results.h"

#include <algorithm>

#include "common/text/base64.h"
#include "common/text/event_columns.h"
#include "common/text/results.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

bool is_text_field(const Column& column, std::string_view field) {
  return column.field == field && column.type == Type::text;
}

std::string identity_of(std::int64_t window_us, std::string_view query, std::string_view key) {
  return std::to_string(window_us).append(" ").append(query).append("\n").append(key);
}

std::string_view text_in(const Rows& rows, std::size_t column, std::size_t row) {
  const auto cell = rows.cell(column, row);
  return cell ? rows.columns[column].text(*cell) : std::string_view();
}

// Of several with this name, the last counts.
std::string_view last_header_of(const Event& event, std::string_view wanted) {
  std::string_view found;
  for (const auto& [name, value] : event.headers)
    if (name == wanted) found = value.value_or("");
  return found;
}

// A row is found again by its event_time, so one that states another time than its window's cannot be replaced.
bool can_be_replaced(const Event& event, const text::WindowResult<std::string_view>& result) {
  if (!result.relayed) return result.window_ms != -1 && text::is_utf8(result.query);
  const text::TimeHeaders times{last_header_of(event, text::TimeHeaders::clock_name),
                                last_header_of(event, text::TimeHeaders::time_name)};
  return text::event_times(result.window_ms, times).event_time == result.window_ms;
}

}  // namespace

std::optional<QueryResult> result_in(const Event& event) {
  if (!event.value || event.headers.empty()) return std::nullopt;
  const auto header = [&](std::string_view name) { return last_header_of(event, name); };
  if (const auto read = text::read_result(*event.value, header); read && can_be_replaced(event, *read))
    return QueryResult{read->query, read->window_ms, read->row == 0, read->retracted, read->preliminary, read->relayed};
  std::string_view query = header(text::query_header);
  if (query.empty()) query = header("edgelog.writer");
  return query.empty() || !text::is_utf8(query) ? std::nullopt : std::optional(QueryResult{query});
}

std::string key_cell(std::string_view key) {
  return text::is_utf8(key) ? std::string(key) : text::base64(as_bytes(key));
}

bool holds_current_results(const Columns& columns) {
  return std::ranges::any_of(columns, [](const Column& column) { return is_text_field(column, query_field); });
}

ResultColumns::ResultColumns(const Columns& columns) {
  for (std::size_t i = fixed::count; i < columns.size(); ++i) {
    const Column& column = columns[i];
    if (column.field.empty() && column.type == Type::json) headers_ = i;
    if (is_text_field(column, query_field)) query_ = i;
    if (is_text_field(column, key_field)) key_ = i;
    if (column.field == "window_start_ms") window_starts_.push_back(i);
    if (column.field == "window_end_ms" && column.type == Type::number) window_end_ = i;
  }
}

bool ResultColumns::has_query_header(const Rows& rows, std::size_t row) const {
  return text_in(rows, headers_, row).find(R"("edgelog.query":")") != std::string_view::npos;
}

bool ResultColumns::has_import_header(const Rows& rows, std::size_t row) const {
  return text_in(rows, headers_, row).find(R"("edgelog.import":")") != std::string_view::npos;
}

bool ResultColumns::has_refill_header(const Rows& rows, std::size_t row) const {
  return text_in(rows, headers_, row).find(R"("edgelog.refill":")") != std::string_view::npos;
}

std::optional<std::int64_t> ResultColumns::window_end_ms(const Rows& rows, std::size_t row) const {
  const auto cell = rows.cell(window_end_, row);
  if (!cell) return std::nullopt;
  return static_cast<std::int64_t>(std::clamp(std::bit_cast<double>(*cell), -1e15, 1e15));
}

std::optional<std::string> ResultColumns::identity(const Rows& rows, std::size_t row) const {
  const auto has_cell = [&](std::size_t column) { return rows.cell(column, row).has_value(); };
  if (!has_cell(query_)) return std::nullopt;
  const bool is_relayed = text::to_number<std::uint64_t>(text_in(rows, query_, row)).has_value();
  if (!is_relayed && std::ranges::none_of(window_starts_, has_cell)) return std::nullopt;
  return identity_of(rows.cell(fixed::event_time, row).value_or(0), text_in(rows, query_, row),
                     text_in(rows, key_, row));
}

void Replacements::note(const Event& event, const QueryResult& result) {
  if (!result.replaces || !result.window_ms) return;
  const std::int64_t window_us = *result.window_ms * 1000;
  const std::uint32_t index = identities_.add(identity_of(window_us, result.query, key_cell(event.key.value_or(""))));
  newest_.resize(identities_.size());
  newest_[index] = {event.partition, event.offset};
  windows_us_.insert(window_us);
}

bool Replacements::may_replace(std::pair<std::int64_t, std::int64_t> times_us) const {
  const auto first = windows_us_.lower_bound(times_us.first);
  return first != windows_us_.end() && *first <= times_us.second;
}

std::size_t Replacements::remove(const Columns& columns, Rows& rows, bool are_stored) const {
  const ResultColumns results(columns);
  const auto is_replaced = [&](std::size_t row) {
    if (!windows_us_.contains(rows.cell(fixed::event_time, row).value_or(INT64_MIN))) return false;
    const auto identity = results.identity(rows, row);
    const auto index = identity ? identities_.find(*identity) : std::nullopt;
    if (!index) return false;
    const Origin& newest = newest_[*index];
    return are_stored || rows.cell(fixed::partition, row) != newest.partition ||
           rows.cell(fixed::offset, row) < newest.offset;
  };
  std::vector<std::uint32_t> kept;
  for (std::uint32_t row = 0; row < rows.count; ++row)
    if (!is_replaced(row)) kept.push_back(row);
  const std::size_t removed = rows.count - kept.size();
  if (removed > 0) rows.rearrange(kept);
  return removed;
}

}  // namespace edgelog::lake
