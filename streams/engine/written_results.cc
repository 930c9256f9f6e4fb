#include "streams/engine/written_results.h"

#include <algorithm>
#include <unordered_map>

#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

// Of all results of one key and window: the sum of their hashes, so 0 if there is none.
using Fingerprint = std::uint64_t;

struct WrittenRow {
  std::uint32_t row = 0, basis = 0;
  Fingerprint fingerprint = 0;
};

// The number of the row counts, because a correction may change only the order of a ranking.
Fingerprint fingerprint_of(const Output& result) {
  return is_retraction(result.value) ? 0 : std::hash<std::string>()(result.value) * (2 * Fingerprint{result.row} + 1);
}

void number_rows(std::vector<Output>& results) {
  const auto out_of_order = [](const Output& a, const Output& b) { return a.key >= b.key; };
  if (std::adjacent_find(results.begin(), results.end(), out_of_order) == results.end()) return;  // all keys differ
  std::unordered_map<std::string_view, std::uint32_t> counts;
  for (Output& result : results) result.row = counts[result.key]++;
}

// `others` receives what is written for the keys that `only` leaves out.
Status keep_changes(const Bucket& written, Millis window, const KeyFilter& only, std::vector<Output>& results,
                    std::string& others) {
  struct Versions {
    Fingerprint before = 0, after = 0;
    std::uint32_t rows_before = 0;
  };
  std::map<std::string, Versions> keys;
  TRY(written.read([&](std::string_view& rest) -> Status {
    const std::string_view key = unpack_text(rest);
    const auto entry = unpack<WrittenRow>(rest);
    if (only && !only(key)) {
      pack_text(others, key);
      pack(others, entry);
      return Ok{};
    }
    Versions& known = keys[std::string(key)];
    known.before = (entry.row == 0 ? 0 : known.before) + entry.fingerprint;
    known.rows_before = known.before == 0 ? 0 : entry.row + 1;
    return Ok{};
  }));
  for (const Output& result : results) keys[result.key].after += fingerprint_of(result);
  std::erase_if(results, [&](const Output& result) {
    const Versions& versions = keys[result.key];
    return versions.before == versions.after;
  });
  for (const auto& [key, versions] : keys)
    if (versions.before != 0 && versions.after == 0) results.push_back(retraction(key, window));
  for (Output& result : results)
    if (result.row == 0) result.replaces = keys[result.key].rows_before;
  return Ok{};
}

}  // namespace

void WrittenResults::add(const Output& result) {
  std::string& tail = windows_[result.time].tail;
  resident_ -= tail.size();
  pack_text(tail, result.key);
  pack(tail, WrittenRow{result.row, result.basis, fingerprint_of(result)});
  resident_ += tail.size();
}

Result<std::vector<Output>> WrittenResults::revise(Millis window, std::vector<Output> results, const KeyFilter& only) {
  if (only) std::erase_if(results, [&](const Output& result) { return !only(result.key); });
  number_rows(results);
  const auto earlier = windows_.extract(window);
  for (const Output& result : results) add(result);
  if (earlier.empty()) return results;
  resident_ -= earlier.mapped().tail.size();
  std::string others;
  TRY(keep_changes(earlier.mapped(), window, only, results, others));
  if (!others.empty()) windows_[window].tail += others;
  resident_ += others.size();
  return results;
}

Status WrittenResults::read(Millis window,
                            const std::function<void(std::string_view key, std::uint32_t basis)>& take) const {
  if (!has(window)) return Ok{};
  return windows_.at(window).read([&](std::string_view& rest) -> Status {
    const std::string_view key = unpack_text(rest);
    take(key, unpack<WrittenRow>(rest).basis);
    return Ok{};
  });
}

void WrittenResults::drop_before(Millis window) {
  for (auto old = windows_.begin(); old != windows_.end() && old->first < window; old = windows_.erase(old))
    resident_ -= old->second.tail.size();
}

Status WrittenResults::spill(Scratch& scratch) {
  for (auto& [start, bucket] : windows_) TRY(scratch.spill(bucket));
  resident_ = 0;
  return Ok{};
}

}  // namespace edgelog::streams
