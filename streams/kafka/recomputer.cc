#include "streams/kafka/recomputer.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/engine/result_changes.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t example_bytes_max = 300;

std::string time_text(Millis time) { return text::format_iso8601(WallMillis{time}); }

// As after a restart at which nothing is left to do.
std::vector<Checkpoint> idle_checkpoints(const Engine& engine, std::size_t inputs) {
  std::vector<Checkpoint> checkpoints;
  for (std::size_t i = 0; i < inputs; ++i) {
    Checkpoint& checkpoint = checkpoints.emplace_back(engine.checkpoint(i));
    checkpoint.from = checkpoint.offset;
    checkpoint.dirty = {};
    checkpoint.redo_from = checkpoint.redo_to = checkpoint.undo_from = checkpoint.undo_to = 0;
    checkpoint.erased_until = no_time;
  }
  return checkpoints;
}

std::string excerpt_of_rows(std::string rows) {
  if (rows.empty()) return rows;
  rows.pop_back();
  std::ranges::replace(rows, '\n', ' ');
  return rows.size() > example_bytes_max ? rows.substr(0, example_bytes_max) + "..." : rows;
}

}  // namespace

// correct the windows, pass by pass -> read the results that those corrections replace
class Recomputer::Preview {
 public:
  Preview(const Parts& parts, std::int64_t id, Plan plan)
      : parts_(parts),
        query_(parts.task.query),
        plan_(std::move(plan)),
        evaluator_(query_, parts.select),
        engine_(evaluator_, idle_checkpoints(parts.engine, parts.task.inputs.size()), parts.task.environment.data, {}),
        corrector_(parts.task, engine_, evaluator_, parts.retention, parts.lake, parts.changes) {
    parts.changes.give_replacements_to(evaluator_);
    evaluator_.use_past_tables([this](Millis window) { return parts_.versions.show(window, plan_.backdating); });
    const Range closed = engine_.recompute_windows(plan_.windows);
    answer_ = {.id = id, .seal = plan_.seal, .windows = {closed.from, closed.to}};
  }

  // False once answer() is complete.
  Result<bool> step() {
    if (corrector_.active() || !engine_.dirty().empty())
      TRY(correct());
    else if (!scan_)
      TRY(begin_results());
    else if (!scan_->done())
      TRY(scan_->step([this](const Record& record) { return take_written(record); }, milliseconds(2)));
    else
      return false;
    return true;
  }

  std::int64_t id() const { return answer_.id; }

  ops::RecomputeAnswer answer() {
    for (const auto& [identity, change] : changes_.all()) {
      if (change.before.empty() && change.after.empty()) continue;
      ++(change.before.empty() ? answer_.added : change.after.empty() ? answer_.retracted : answer_.changed);
      if (answer_.examples.size() < ops::RecomputeAnswer::examples_max)
        answer_.examples.push_back({identity.first, identity.second.substr(0, example_bytes_max),
                                    excerpt_of_rows(change.before), excerpt_of_rows(change.after)});
    }
    answer_.sums = changes_.sums();
    for (const Range range : staying_.all()) answer_.staying.push_back({range.from, range.to});
    return answer_;
  }

 private:
  Status correct() {
    TRY(corrector_.active() ? corrector_.step() : corrector_.begin());
    if (!corrector_.problem().empty()) return Error{Code::io, corrector_.problem()};
    const Outbox outbox = std::exchange(evaluator_.outbox(), {});
    for (const Doubt& doubt : outbox.doubts) staying_.add(doubt.times);
    for (const Output& result : outbox.results) TRY(changes_.take_correction(result));
    return Ok{};
  }

  Status begin_results() {
    reader_ = TAKE(open_reader(parts_.task.environment.kafka, query_));
    const auto places = TAKE(reader_->partitions(query_.to));
    scan_ =
        TAKE(Scan::since(*reader_, places, changes_.all().empty() ? end_of_time : changes_.all().begin()->first.first));
    return Ok{};
  }

  Status take_written(const Record& record) {
    if (reader_->header(record, task_header) != parts_.task.name()) return Ok{};
    const Output result = result_of(*reader_, record);
    const bool is_erased = parts_.changes.list().hides(*reader_, record);
    return changes_.take_written(is_erased ? retraction(result.key, result.time) : result);
  }

  const Parts& parts_;
  const Query& query_;
  const Plan plan_;
  Evaluator evaluator_;
  Engine engine_;
  Corrector corrector_;
  ResultChanges changes_{query_};
  Ranges staying_;
  std::unique_ptr<KafkaReader> reader_;
  std::optional<Scan> scan_;
  ops::RecomputeAnswer answer_;
};

Recomputer::Recomputer(Parts parts) : parts_(parts), query_(parts.task.query) {}

Recomputer::~Recomputer() = default;

// `table` is NAME or NAME=KEY.
Status Recomputer::add_backdated(const std::string& table, Plan& plan) const {
  const std::size_t equals = table.find('=');
  const std::string name = table.substr(0, equals);
  const auto spec = std::ranges::find(query_.tables, name, &TableSpec::name);
  if (spec == query_.tables.end()) return Error{Code::invalid, fmt::format("--table: the query has no table {}", name)};
  const auto index = static_cast<std::size_t>(spec - query_.tables.begin());
  TableHistory& history = *parts_.versions.history(index);
  const TableHistory::Prefixes prefixes = equals == std::string::npos
                                              ? TableHistory::Prefixes{""}
                                              : history.table().prefixes_within(table.substr(equals + 1));
  bool has_rows = equals == std::string::npos;
  for (const std::string& prefix : prefixes) {
    plan.backdating[index].push_back(prefix);
    for (const auto& [row, count] : history.rows().rows_with(prefix)) {
      has_rows = true;
      if (count > 0) plan.seal = fmt::format("{:016x}", fnv1a(row, fnv1a(plan.seal + std::to_string(count))));
    }
  }
  if (has_rows) return Ok{};
  return Error{Code::invalid,
               fmt::format("--table: no row of {} has ever had {} or a key below it in its first column, {}", name,
                           table.substr(equals + 1), history.table().used_columns().front())};
}

// A result that its topic has lost cannot be retracted, and a sink's table would keep it beside the new one.
Status Recomputer::check_windows(const Plan& plan) const {
  const Millis first = query_.start == no_time ? no_time : query_.windows.first_containing(query_.start);
  const Range closed{std::max(plan.windows.from, first), std::min(plan.windows.to, parts_.engine.open())};
  if (closed.empty()) return Ok{};
  const auto expiry = TAKE(parts_.retention.expiry(parts_.engine));
  if (closed.from < expiry.results_from)
    return Error{
        Code::invalid,
        fmt::format("topic {} has deleted its results before {}, so they could not be retracted; begin there, or "
                    "run the query under a new name with a new topic in `to`",
                    query_.to, time_text(query_.windows.first_from(expiry.results_from)))};
  const Ranges unknown = parts_.versions.unknown_windows(plan.backdating).take(closed);
  if (unknown.empty()) return Ok{};
  return Error{
      Code::invalid,
      fmt::format("the rows that its lookup tables had before {} are not known; begin there, or give the whole "
                  "period today's rows with{}",
                  time_text(unknown.all().back().to), parts_.versions.flags_for(closed))};
}

Result<PastChanges::Earlier> Recomputer::windows_before(Millis window) const {
  using enum PastChanges::Earlier;
  if (window <= query_.windows.first_containing(std::max<Millis>(query_.start, 0))) return none;
  const Status checked = check_windows({.windows = {query_.windows.first_containing(window - 1), window}});
  if (!checked && checked.error().code != Code::invalid) return checked.error();
  return checked ? computable : fixed;
}

Result<Recomputer::Plan> Recomputer::plan_for(const ops::RecomputeRequest& request) const {
  if (!query_.windows || parts_.select.uses_previous())
    return Error{
        Code::invalid,
        "a query without windows, or with previous(), cannot replace its results; run it under a new name with "
        "a new topic in `to`"};
  const Windows& windows = query_.windows;
  Plan plan{
      {windows.first_containing(request.from_ms), request.to_ms == 0 ? end_of_time : windows.first_from(request.to_ms)},
      TableVersions::Backdating(query_.tables.size()),
      fmt::format("{:016x}", fnv1a(query_.text))};
  for (const std::string& table : request.tables) TRY(add_backdated(table, plan));
  if (!request.seal.empty() && request.seal != plan.seal)
    return Error{Code::invalid, "its file or a table has changed since the preview; repeat this command"};
  TRY(check_windows(plan));
  return plan;
}

// An answer shows results. It is committed with its tombstone, so that no kill lets it outlast compaction.
Status Recomputer::answer(const ops::RecomputeAnswer& answer) {
  has_answered_ = true;
  TRY(parts_.publisher.send_to_tables_topic(parts_.task.name(), encode(answer)));
  return parts_.publisher.send_to_tables_topic(parts_.task.name(), std::nullopt);
}

Result<bool> Recomputer::follow() {
  const auto& listed = parts_.changes.list().recomputation();
  if (!listed) preview_.reset();
  if (!listed || listed->entry >= parts_.changes.list().position() ||
      std::exchange(entry_, listed->entry) == listed->entry)
    return false;
  preview_.reset();
  const ops::RecomputeRequest& request = listed->request;
  if (request.expires_ms < io::wall_now().value() || (!request.seal.empty() && parts_.changes.has_taken(listed->entry)))
    return false;
  const auto may_answer = TAKE(parts_.publisher.open_tables_topic());
  if (!may_answer) {
    LOG(warning, "{}: ignoring `edgelog recompute`, since the login may not use topic {}", parts_.task.name(),
        ops::tables_topic_of(query_.name));
    return false;
  }
  auto plan = plan_for(request);
  if (!plan) {
    TRY(answer({.id = request.id, .refusal = plan.error().what}));
    return false;
  }
  if (request.seal.empty()) {
    preview_ = std::make_unique<Preview>(parts_, request.id, std::move(*plan));
    return false;
  }
  const auto earlier = TAKE(windows_before(plan->windows.from));
  parts_.changes.note_recomputed(plan->windows, earlier);
  TRY(parts_.versions.backdate(plan->windows, plan->backdating));
  parts_.engine.recompute_windows(plan->windows);
  TRY(answer({.id = request.id, .seal = plan->seal}));
  return true;
}

// What fails in a preview is no reason to stop the query.
Status Recomputer::step() {
  const auto goes_on = preview_->step();
  if (goes_on && *goes_on) return Ok{};
  const std::unique_ptr<Preview> preview = std::move(preview_);
  return answer(goes_on ? preview->answer()
                        : ops::RecomputeAnswer{.id = preview->id(), .refusal = goes_on.error().what});
}

}  // namespace edgelog::streams
