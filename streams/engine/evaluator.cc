#include "streams/engine/evaluator.h"

#include <algorithm>
#include <iterator>

#include "common/text/numbers.h"

namespace edgelog::streams {
namespace {

// Finding one bad row takes about twenty runs. With more of them, the SELECT is what should change.
constexpr std::size_t bad_rows_max = 100;

}  // namespace

void Event::use_device_time(std::string_view clock, std::string_view device_time) {
  const Millis parsed = text::to_number<Millis>(device_time).value_or(-1);
  if (clock == "ok" && parsed >= 0) time = parsed;
}

Result<Row> Evaluator::decode(const Event& event) {
  if (!event.value) return Error{Code::invalid, "not a JSON object: the record has no value"};
  cells_.clear();
  add_cell(cells_, event.time);
  TRY(decoder_.decode(*event.value, query_.sources[event.source].fields, cells_));
  return Row{event.partition, event.offset, event.key, cells_};
}

void Evaluator::reject(const Event& event, const std::string& reason) {
  rejections_.rejected(reason);
  // A dead letter about a query's dead letter would be read and rejected in turn, without end.
  if (query_.sources[event.source].topic == dead_letter_topic &&
      (event.key == query_.name || event.value.value_or("").starts_with(R"({"query":)")))
    return;
  outbox_.dead_letters.push_back(dead_letter_json(query_, {reason, query_.sources[event.source].topic, event.partition,
                                                           event.offset, event.key, event.value.value_or("")}));
}

Status Evaluator::remember_from(std::size_t first_result) {
  if (!uses_previous()) return Ok{};
  for (std::size_t i = first_result; i < outbox_.results.size(); ++i)
    TRY(select_.previous().remember(outbox_.results[i]));
  return Ok{};
}

Status Evaluator::run_record(const Event& event, const Row& row) {
  const std::size_t first = outbox_.results.size();
  select_.rows(event.source).set(row);
  Status status = select_.run(event.time, outbox_.results);
  if (status) {
    rejections_.accepted();
    return remember_from(first);
  }
  if (status.error().code != Code::invalid) return status;
  reject(event, status.error().what);
  return Ok{};
}

Status Evaluator::run_window(WindowStore& store, Millis window) {
  Subset subset{store, window, store.rows()};
  auto results = run_subset(subset);
  while (!results) {
    TRY(skip_bad_row(subset, results.error()));
    results = run_subset(subset);
  }
  auto changes = store.revise(window, std::move(*results));
  if (!changes) return changes.error();
  const std::size_t first = outbox_.results.size();
  std::move(changes->begin(), changes->end(), std::back_inserter(outbox_.results));
  return remember_from(first);
}

Result<std::vector<Output>> Evaluator::run_subset(const Subset& subset) {
  std::size_t next = 0;
  TRY(subset.store.read(subset.window, [&](std::size_t source, const Row& row) -> Status {
    const std::size_t number = next++;
    return number < subset.count && !subset.skipped.contains(number) ? select_.rows(source).add(row) : Ok{};
  }));
  for (std::size_t source = 0; source < query_.sources.size(); ++source) select_.rows(source).sort();
  std::vector<Output> results;
  TRY(select_.run(subset.window, results));
  return results;
}

// Bisects for the first row with which the SELECT fails.
Status Evaluator::skip_bad_row(Subset& subset, const Error& failure) {
  Subset trial = subset;
  trial.count = 0;
  if (failure.code != Code::invalid || !run_subset(trial)) return failure;
  if (subset.skipped.size() == bad_rows_max)
    return Error{Code::invalid,
                 failure.what + "; too many records of one window cause this: exclude them with WHERE or CASE"};
  std::size_t good = 0;
  for (std::size_t bad = subset.count; good + 1 < bad;) {
    trial.count = (good + bad) / 2;
    const auto results = run_subset(trial);
    if (!results && results.error().code != Code::invalid) return results.error();
    (results ? good : bad) = trial.count;
  }
  if (!subset.skipped.insert(good).second) return failure;  // it fails at random
  std::size_t next = 0;
  return subset.store.read(subset.window, [&](std::size_t source, const Row& row) -> Status {
    if (next++ == good)
      reject({.source = source, .partition = row.partition, .offset = row.offset, .key = row.key}, failure.what);
    return Ok{};
  });
}

}  // namespace edgelog::streams
