#include "streams/engine/window_store.h"

#include <algorithm>
#include <unordered_map>

namespace edgelog::streams {
namespace {

// Of all results of one key and window: the sum of their hashes, so 0 if there is none.
using Fingerprint = std::uint64_t;

Fingerprint fingerprint_of(const Output& result) {
  return is_retraction(result.value) ? 0 : std::hash<std::string>()(result.value);
}

void number_rows(std::vector<Output>& results) {
  const auto out_of_order = [](const Output& a, const Output& b) { return a.key >= b.key; };
  if (std::adjacent_find(results.begin(), results.end(), out_of_order) == results.end()) return;  // all keys differ
  std::unordered_map<std::string_view, std::uint32_t> counts;
  for (Output& result : results) result.row = counts[result.key]++;
}

Status keep_changes(const Bucket& written, Millis window, std::vector<Output>& results) {
  struct Versions {
    Fingerprint before = 0, after = 0;
  };
  std::map<std::string, Versions> keys;
  TRY(written.read([&](std::string_view& rest) -> Status {
    Fingerprint& before = keys[std::string(unpack_text(rest))].before;
    if (unpack<std::uint32_t>(rest) == 0) before = 0;
    before += unpack<Fingerprint>(rest);
    return Ok{};
  }));
  for (const Output& result : results) keys[result.key].after += fingerprint_of(result);
  std::erase_if(results, [&](const Output& result) {
    const Versions& versions = keys[result.key];
    return versions.before == versions.after;
  });
  for (const auto& [key, versions] : keys)
    if (versions.before != 0 && versions.after == 0) results.push_back(retraction(key, window));
  return Ok{};
}

}  // namespace

void WindowStore::add(Millis start, std::size_t source, const Row& row) {
  Pane& pane = panes_[start];
  pane.sources.resize(query_.sources.size());
  std::string& tail = pane.sources[source].tail;
  resident_ -= tail.size();
  pack_row(tail, row);
  resident_ += tail.size();
  ++pane.rows;
  ++rows_;
}

void WindowStore::add_written(const Output& result) {
  std::string& tail = written_[result.time].tail;
  resident_ -= tail.size();
  pack_text(tail, result.key);
  pack(tail, result.row);
  pack(tail, fingerprint_of(result));
  resident_ += tail.size();
}

Result<std::vector<Output>> WindowStore::revise(Millis window, std::vector<Output> results) {
  number_rows(results);
  if (const auto written = written_.find(window); written != written_.end())
    TRY(keep_changes(written->second, window, results));
  for (const Output& result : results) add_written(result);
  return results;
}

Millis WindowStore::next_window(Millis from) const {
  const auto pane = panes_.lower_bound(from);
  return pane == panes_.end() ? end_of_time : std::max(from, query_.windows.first_containing(pane->first));
}

void WindowStore::drop_before(Millis window) {
  for (auto pane = panes_.begin(); pane != panes_.end() && pane->first < window; pane = panes_.erase(pane)) {
    for (const Bucket& bucket : pane->second.sources) resident_ -= bucket.tail.size();
    rows_ -= pane->second.rows;
  }
  for (auto old = written_.begin(); old != written_.end() && old->first < window; old = written_.erase(old))
    resident_ -= old->second.tail.size();
}

Status WindowStore::spill() {
  for (auto& [start, pane] : panes_)
    for (Bucket& bucket : pane.sources) TRY(scratch_.spill(bucket));
  for (auto& [start, bucket] : written_) TRY(scratch_.spill(bucket));
  resident_ = 0;
  return Ok{};
}

}  // namespace edgelog::streams
