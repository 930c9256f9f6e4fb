#include "connect/sink/results.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/relayed.h"

namespace edgelog::connect {
namespace {

bool retracts(const Record& record) { return record.value.value_or("").ends_with(R"(,"retracted":true})"); }

std::optional<WindowResult> relayed_result_of(const LogReader& reader, const Record& record) {
  if (record.at_ms % text::relay_timestamp_step != 0) return std::nullopt;
  const std::string header = reader.header(record, text::relay_header);
  const auto relayed = text::read_relay_header(header);
  const std::string_view value = record.value.value_or("");
  if (!relayed || !value.ends_with('}')) return std::nullopt;
  // A row whose own column names another window would be deleted with that one.
  constexpr std::string_view column = R"("window_start_ms":)";
  if (const std::size_t at = value.find(column);
      at != std::string_view::npos &&
      text::number_in<std::int64_t>(value.substr(at + column.size())) != relayed->window_ms)
    return std::nullopt;
  return WindowResult{std::string(relayed->id), relayed->window_ms, relayed->row,
                      relayed->replaces,        retracts(record),   true};
}

}  // namespace

bool is_relayed_retraction(const LogReader& reader, const Record& record) {
  return record.owner && retracts(record) && relayed_result_of(reader, record);
}

std::optional<WindowResult> window_result_of(const LogReader& reader, const Record& record) {
  constexpr std::string_view window_member = R"({"window_start_ms":)";
  if (!record.owner || !record.value) return std::nullopt;
  if (!record.value->starts_with(window_member)) return relayed_result_of(reader, record);
  WindowResult result{reader.header(record, "edgelog.query")};
  if (result.query.empty()) return relayed_result_of(reader, record);
  result.window_ms = text::number_in<std::int64_t>(record.value->substr(window_member.size()));
  result.row = text::number_in<std::uint32_t>(reader.header(record, "edgelog.row"));
  result.replaces = text::number_in<std::uint32_t>(reader.header(record, "edgelog.replaces"));
  result.retracted = retracts(record);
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
