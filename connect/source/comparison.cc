#include "connect/source/comparison.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/hash.h"

namespace edgelog::connect {
namespace {

std::uint64_t row_hash(std::optional<std::string_view> key, std::optional<std::string_view> json) {
  return fnv1a(json.value_or(""), fnv1a(key.value_or("")));
}

}  // namespace

Error too_many_rows(std::size_t rows_max) {
  return {Code::full, fmt::format("the table has more than {} rows, which is too many to compare: copy a view with "
                                  "fewer rows, or in PostgreSQL use mode = \"changes\"",
                                  rows_max)};
}

Status Comparison::begin() {
  mirror_.clear();
  return scan_.begin();
}

Status Comparison::end() {
  mirror_.clear();
  return scan_.end();
}

Status Comparison::learn(const Record& record) {
  if (record.key) mirror_.learn(*record.key, record.value, scan_.is_ours(record));
  // While all keys of a table are replaced, the topic has the old ones and the new.
  if (mirror_.size() / 2 > rows_max_)
    return Error{Code::full, fmt::format("the topic has more than {} keys", 2 * rows_max_)};
  return Ok{};
}

Status Comparison::catch_up(bool wait_forever) {
  return scan_.catch_up([&](const Record& record) { return learn(record); }, wait_forever);
}

bool Comparison::note_aside(std::optional<std::string_view> key, std::optional<std::string_view> json) {
  if (key) unsure_.add(*key);
  const std::uint64_t hash = row_hash(key, json);
  return aside_.insert(hash).second && !aside_before_.contains(hash);
}

void Comparison::note_refused(const Outbox::Letter& letter) {
  if (too_large_.size() >= 1'000'000) return;
  note_aside(letter.key, letter.value);
  too_large_.insert(row_hash(letter.key, letter.value));
}

Status Comparison::compare(const TableRow& row, const std::string& position, RowCache* cache) {
  if (row.key && !mirror_.covers(*row.key)) return Ok{};
  const auto found = row.key ? mirror_.see(*row.key, row.json) : Mirror::Row::differs;
  if (cache != nullptr && row.key)
    TRY(found == Mirror::Row::twice || !row.problem.empty() ? cache->erase(*row.key)
                                                            : cache->put(*row.key, row.json, ""));
  std::string reason(row.key ? row.problem : null_key_reason);
  if (found == Mirror::Row::twice)
    reason = fmt::format("two rows have the key \"{}\": key = \"...\" has to name columns that are unique together",
                         *row.key);
  if (found == Mirror::Row::same && reason.empty()) return Ok{};
  const bool refused = !too_large_.empty() && too_large_.contains(row_hash(row.key, row.json));
  if ((refused || !reason.empty()) && !note_aside(row.key, row.json)) return Ok{};
  return outbox_.add({std::optional<std::string>(row.key), std::string(row.json), position, std::move(reason)});
}

Status Comparison::write_range(TableReader& table, const std::string& position, RowCache* cache) {
  constexpr std::size_t rows_per_report = 5'000;
  std::size_t rows = 0;
  mirror_.begin();
  Status status = table.read([&](const TableRow& row) -> Status {
    if (++rows > rows_max_) return too_many_rows(rows_max_);
    if (rows % rows_per_report == 0) TRY(scan_.progress("running", fmt::format("compared {} rows", rows)));
    return compare(row, position, cache);
  });
  if (status)
    for (std::string& key : mirror_.gone())
      if (status) status = outbox_.add({std::move(key), std::nullopt, position});
  // Also after an error: the next comparison must find in the topic what this one has sent.
  if (auto flushed = outbox_.flush(); status) status = std::move(flushed);
  return status;
}

Status Comparison::write(TableReader& table, const std::string& position, RowCache* cache) {
  aside_before_ = std::exchange(aside_, {});
  unsure_ = {};
  Status status = write_range(table, position, cache);
  while (status && mirror_.next_range()) {
    status = scan_.begin();
    if (status) status = catch_up(false);
    if (status) status = write_range(table, position, cache);
  }
  if (!status) aside_ = aside_before_;
  std::erase_if(too_large_, [&](std::uint64_t hash) { return !aside_.contains(hash); });
  note_ = aside_.empty()
              ? ""
              : fmt::format("rows that the last comparison set aside in {}: {}", dead_letter_topic, aside_.size());
  return status;
}

}  // namespace edgelog::connect
