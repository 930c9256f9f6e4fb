#include "streams/runtime/task.h"

#include "common/io/loop.h"
#include "streams/kafka/resume.h"

namespace edgelog::streams {
namespace {

constexpr Duration commit_with_output = milliseconds(100), commit_without_output = seconds(10);
// A commit stops the task for several round trips, and the results of a backlog are late anyway.
constexpr Duration commit_in_backlog = seconds(1);
constexpr std::int64_t backlog_min = 10'000;
constexpr Duration commit_when_idle = seconds(3'600);  // the offsets of a group without members expire
constexpr Duration report_interval = milliseconds(100), idle_wait = milliseconds(50);
constexpr Duration windows_turn = milliseconds(500);
constexpr Duration late_run_interval = seconds(1);  // collects a burst of late records into one correction
constexpr std::size_t outbox_max = 256, last_results_max = 10;

}  // namespace

Status Task::open() {
  const Environment& environment = task_.environment;
  auto select = Select::open(query_, environment.data, stop_);
  if (!select) return select.error();
  select_ = std::move(*select);
  auto reader = open_reader(environment.kafka, query_);
  if (!reader) return reader.error();
  reader_ = std::move(*reader);
  for (std::size_t i = 0; i < query_.tables.size(); ++i)
    if (!query_.tables[i].topic.empty())
      TRY(tables_.emplace_back(query_.tables[i], select_->table(i)).open(environment.kafka, query_, stop_));

  TRY(publisher_.emplace(task_, *reader_, select_->uses_previous()).open(stop_));
  progress_.guarantee = publisher_->exactly_once() ? "exactly once" : "at least once";
  evaluator_.emplace(query_, *select_);
  const auto stored = publisher_->committed();
  if (!stored) return stored.error();
  const auto checkpoints = resume(task_, *reader_, *stored, *select_, evaluator_->outbox(), stop_);
  if (!checkpoints) return checkpoints.error();
  engine_.emplace(*evaluator_, *checkpoints, environment.data,
                  [this] { return retention_.complete_from(*engine_, seconds(5)); });
  feed_.emplace(task_, *reader_, *engine_);
  corrector_.emplace(task_, *engine_, *evaluator_, retention_);
  return commit();  // fixes the place that start = "latest" means
}

Status Task::run(const Report& report) {
  TRY(open());
  for (Instant next_report{}; !stop_;) {
    TRY(step());
    if (io::boottime_now() < next_report) continue;
    update_progress();
    report(trouble());
    next_report = io::boottime_now() + report_interval;
  }
  return commit();
}

Status Task::step() {
  TRY(select_->refresh_tables());
  for (TableFeed& table : tables_) TRY(table.step());
  // Reading on while windows are due would only pile up rows.
  if (!windows_due_)
    TRY(feed_->step(corrector_->active() ? Duration{} : idle_wait,
                    [this] { return evaluator_->outbox().size() >= outbox_max ? deliver() : Ok{}; }));
  TRY(compute_windows());
  TRY(deliver());
  return correct_from_log();
}

Status Task::compute_windows() {
  const Instant begin = io::boottime_now();
  for (Instant now = begin; now - begin < windows_turn && !stop_; now = io::boottime_now()) {
    auto computed = engine_->close_next();
    if (computed && !*computed && now >= next_late_run_) {
      computed = engine_->correct_next();
      if (computed && !*computed) next_late_run_ = now + late_run_interval;
    }
    if (!computed) return computed.error();
    windows_due_ = *computed;
    if (!windows_due_) break;
    progress_.select_time = io::boottime_now() - now;
    TRY(deliver());
  }
  return Ok{};
}

Status Task::correct_from_log() {
  if (corrector_->due(std::exchange(saw_late_, false))) {
    TRY(commit());
    return corrector_->begin();
  }
  return corrector_->active() ? corrector_->step() : Ok{};
}

Status Task::deliver() {
  TRY(send());
  const Duration age = io::boottime_now() - committed_at_;
  const bool output = uncommitted_.results + uncommitted_.dead_letters > 0;
  const bool urgent = output && age >= commit_with_output && !feed_->is_behind_by(backlog_min);
  const bool due =
      urgent || age >= (output ? commit_in_backlog : commit_when_idle) || (age >= commit_without_output && has_moved());
  return due ? commit() : Ok{};
}

Status Task::send() {
  const Engine::Counts counts = engine_->take_counts();
  totals_.records += counts.records;
  totals_.late += counts.late;
  saw_late_ |= counts.late > 0;
  Outbox& outbox = evaluator_->outbox();
  if (outbox.size() == 0) return Ok{};
  TRY(publisher_->send(outbox));
  uncommitted_.results += outbox.results.size();
  uncommitted_.dead_letters += outbox.dead_letters.size();
  for (Output& result : std::span(outbox.results).last(std::min(outbox.results.size(), last_results_max))) {
    if (progress_.last_results.size() == last_results_max) progress_.last_results.pop_front();
    progress_.last_results.push_back(std::move(result));
  }
  outbox.results.clear();
  outbox.dead_letters.clear();
  return Ok{};
}

Status Task::commit() {
  TRY(send());  // S5
  committed_.clear();
  const Ranges dirty = corrector_->dirty();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) committed_.emplace_back(engine_->checkpoint(i)).dirty = dirty;
  TRY(publisher_->commit(committed_));
  committed_at_ = io::boottime_now();
  has_worked_ |= uncommitted_.results > 0;
  totals_.results += uncommitted_.results;
  totals_.dead_letters += uncommitted_.dead_letters;
  uncommitted_ = {};
  return Ok{};
}

bool Task::has_moved() const {
  for (std::size_t i = 0; i < committed_.size(); ++i) {
    const Checkpoint now = engine_->checkpoint(i);
    if (now.offset != committed_[i].offset || now.from != committed_[i].from) return true;
  }
  return corrector_->dirty() != committed_.front().dirty;
}

void Task::update_progress() {
  progress_.inputs.clear();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i)
    progress_.inputs.push_back({task_.inputs[i], committed_[i].offset, feed_->lag(i)});
  progress_.event_time = engine_->event_time();
  progress_.rows = static_cast<std::int64_t>(engine_->store().rows());
  progress_.scratch_bytes = static_cast<std::int64_t>(engine_->store().scratch_bytes());
  progress_.dirty_windows = query_.windows ? corrector_->dirty().length() / query_.windows.every : 0;
  const bool idle =
      !windows_due_ && progress_.dirty_windows == 0 && uncommitted_.results + uncommitted_.dead_letters == 0;
  has_worked_ |= idle && feed_->has_caught_up();
}

std::string Task::trouble() {
  if (!feed_->trouble().empty()) return feed_->trouble();
  for (const TableFeed& table : tables_)
    if (std::string trouble = table.trouble(); !trouble.empty()) return trouble;
  const std::string complaint = evaluator_->rejections().complaint();
  return complaint.empty() ? "" : query_.path + ": " + complaint + " (see topic " + dead_letter_topic + ")";
}

}  // namespace edgelog::streams
