#include "streams/engine/relay.h"

#include <fmt/format.h>
#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t relayed_key_bytes = 176;

}  // namespace

std::string write_source_header(const Output& result) {
  return fmt::format("{},{},{},{}", result.source, result.time, result.row, result.replaces);
}

std::optional<Output> read_source_header(std::string_view header) {
  const auto relayed = text::read_relayed_result("", header);
  const auto source = relayed ? text::number_in<std::uint64_t>(relayed->query) : 0;
  if (source == 0) return std::nullopt;
  return Output{.key = {},
                .value = {},
                .time = relayed->window_ms,
                .row = relayed->row,
                .replaces = relayed->replaces,
                .source = source};
}

void Relay::begin_recall(Millis window) {
  windows_.clear();
  bytes_ = 0;
  known_ = {window, end_of_time};
}

void Relay::recall(const Output& result) {
  note(result);
  while (is_crowded()) forget(known_.to = windows_.rbegin()->first);
}

void Relay::note(const Output& result) {
  if (!knows(result.time)) return;
  const std::size_t bytes = relayed_key_bytes + result.key.size();
  Keys& keys = windows_[result.time];
  if (is_retraction(result.value))
    bytes_ -= bytes * keys.erase({result.source, result.key});
  else if (keys.emplace(result.source, result.key).second)
    bytes_ += bytes;
}

void Relay::forget(Millis window) {
  for (const auto& [source, key] : windows_[window]) bytes_ -= relayed_key_bytes + key.size();
  windows_.erase(window);
}

// The further rows of a correction come as events of their own, and only add to what its first row has left.
void Relay::pass_on(const Event& event, std::vector<Output>& results, std::size_t first) {
  const std::uint64_t source =
      std::max<std::uint64_t>(fnv1a(event.key, fnv1a("/", fnv1a(query_.name, event.revision.writer))), 1);
  std::set<std::string> earlier;
  if (const auto keys = windows_.find(event.time); keys != windows_.end() && event.revision.row == 0)
    for (auto each = keys->second.lower_bound({source, ""}); each != keys->second.end() && each->first == source;
         ++each)
      earlier.insert(each->second);
  std::map<std::string, std::uint32_t> rows;
  for (std::size_t i = first; i < results.size(); ++i) {
    results[i].row = event.revision.row + rows[results[i].key]++;
    results[i].replaces = static_cast<std::uint32_t>(earlier.erase(results[i].key));
  }
  for (const std::string& key : earlier)
    results.push_back({key, fmt::format(R"({{"time_ms":{},"retracted":true}})", event.time), event.time, 0, 1, true});
  for (std::size_t i = first; i < results.size(); ++i) {
    results[i].source = source;
    results[i].absence = event.absence;
    note(results[i]);
  }
  while (is_crowded()) {
    known_.from = windows_.begin()->first + 1;
    forget(known_.from - 1);
  }
}

}  // namespace edgelog::streams
