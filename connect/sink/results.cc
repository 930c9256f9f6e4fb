#include "connect/sink/results.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/results.h"

namespace edgelog::connect {
namespace {

// Such a row would be deleted with the window that its own column names.
bool names_other_window(std::string_view value, std::int64_t window_ms) {
  constexpr std::string_view column = text::window_member.substr(1);
  const std::size_t at = value.find(column);
  return at != std::string_view::npos && text::number_in<std::int64_t>(value.substr(at + column.size())) != window_ms;
}

}  // namespace

bool is_relayed_retraction(const LogReader& reader, const Record& record) {
  const auto result = text::is_retraction(record.value.value_or("")) ? window_result_of(reader, record) : std::nullopt;
  return result && result->relayed;
}

std::optional<WindowResult> window_result_of(const LogReader& reader, const Record& record) {
  if (!record.owner || !record.value) return std::nullopt;
  const std::string_view value = *record.value;
  if (record.at_ms % text::relay_timestamp_step != 0 && !value.starts_with(text::window_member)) return std::nullopt;
  auto result = text::read_result(value, [&](const char* name) { return reader.header(record, name); });
  if (result && result->relayed && (!value.ends_with('}') || names_other_window(value, result->window_ms)))
    result.reset();
  return result;
}

// It goes from the newest record to the oldest, so that rows which the same batch replaces are never written.
Revision revise_windows(const LogReader& reader, std::span<const Record* const> records) {
  Revision revision;
  std::set<Replaced> replaced;
  for (std::size_t i = records.size(); i-- > 0;) {
    if (const auto result = window_result_of(reader, *records[i])) {
      revision.has_results = true;
      Replaced rows{result->window_ms, records[i]->key, result->query};
      if (replaced.contains(rows)) continue;
      if (result->row == 0) replaced.insert(std::move(rows));
      if (result->retracted) continue;
    }
    revision.records.push_back(records[i]);
  }
  std::ranges::reverse(revision.records);
  revision.replaced.assign(replaced.begin(), replaced.end());
  return revision;
}

Revision revise_latest(const LogReader& reader, std::span<const Record* const> records) {
  Revision revision = revise_windows(reader, records);
  if (!revision.has_results) return revision;
  std::map<std::optional<std::string_view>, std::int64_t> newest;
  for (const Record* record : revision.records)
    if (const auto result = window_result_of(reader, *record)) {
      std::int64_t& window = newest.try_emplace(record->key, result->window_ms).first->second;
      window = std::max(window, result->window_ms);
    }
  std::erase_if(revision.records, [&](const Record* record) {
    const auto result = window_result_of(reader, *record);
    return result && result->window_ms < newest.at(record->key);
  });
  // A row that is written again is updated in place, so that the owner's columns keep their values.
  std::erase_if(revision.replaced, [&](const Replaced& rows) {
    const auto written = newest.find(rows.key);
    return written != newest.end() && written->second >= rows.window_ms;
  });
  for (Replaced& rows : revision.replaced) rows.query.clear();
  return revision;
}

}  // namespace edgelog::connect
