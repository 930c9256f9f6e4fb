#include "streams/runtime/task.h"

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/kafka/kept_zones.h"
#include "streams/kafka/resume.h"
#include "streams/runtime/defaults.h"
#include "streams/runtime/origins_text.h"

namespace edgelog::streams {
namespace {

constexpr Duration commit_with_output = milliseconds(100), commit_without_output = seconds(10);
// A commit stops the task for several round trips, and the results of a backlog are late anyway.
constexpr Duration commit_in_backlog = seconds(1);
constexpr std::int64_t backlog_min = 10'000;
constexpr Duration commit_when_idle = seconds(3'600);  // the offsets of a group without members expire
// Another query waits for the progress of this one. Without windows, that moves with the clock.
constexpr Duration commit_closed_window = milliseconds(100), commit_clock = seconds(1);
constexpr Duration retention_interval = seconds(300), retention_interval_in_problem = seconds(5);
constexpr Duration report_interval = milliseconds(100), idle_wait = milliseconds(50);
constexpr Duration windows_turn = milliseconds(500), correction_turn = milliseconds(20);
constexpr Duration late_run_interval = seconds(1);  // collects a burst of late records into one correction
constexpr std::size_t outbox_max = 256, last_results_max = 10;

std::string carried_names(const std::vector<ResultField>& columns) {
  constexpr std::size_t bytes_max = 400;
  std::string names;
  for (const ResultField& column : columns) {
    if (!column.carried) continue;
    if (!is_name(column.name, "_-") || names.size() + column.name.size() > bytes_max) return "*";
    names.append(names.empty() ? "" : ",").append(column.name);
  }
  return names;
}

}  // namespace

Status Task::open_select_and_tables() {
  select_ = TAKE(open_select(query_, task_.environment.data, stop_));
  if (Status as_new = select_->check_as_new(); !as_new) {
    const auto goes_on = TAKE(has_run(task_, stop_));
    if (!goes_on) return as_new;
  }
  reader_ = TAKE(open_reader(task_.environment.kafka, query_));
  versions_.emplace(task_, *select_);
  TRY(undone_.read_on(reader_->handle(), stop_));
  for (std::size_t i = 0; i < query_.tables.size(); ++i)
    if (!query_.tables[i].topic.empty())
      TRY(tables_.emplace_back(query_.tables[i], select_->table(i), undone_, versions_->history(i))
              .open(task_.environment.kafka, query_, stop_));
  return Ok{};
}

Status Task::open() {
  TRY(open_select_and_tables());
  TRY(publisher_.emplace(task_, *reader_, select_->uses_previous()).open(stop_));
  for (const ResultField& column : select_->columns()) {
    if (column.name == "site" || column.name == "device") publisher_->mark_every_result();
    if (column.name == "event_time" && column.instant && !query_.windows) publisher_->state_event_times();
  }
  progress_.guarantee = publisher_->exactly_once() ? "exactly once" : "at least once";
  evaluator_.emplace(query_, *select_).use_batches();
  const auto stored = TAKE(publisher_->committed());
  LakeStart lake(task_, *reader_, lake_, undone_);
  const auto checkpoints = TAKE(resume(task_, *reader_, stored, *select_, publisher_->input_ids(), publisher_->marks(),
                                       lake, undone_, evaluator_->outbox(), stop_));
  doubts_.emplace(*evaluator_, checkpoints,
                  stored.empty() && undone_.starts_latest() ? io::wall_now().value() : no_time);
  TRY(start_engine(checkpoints, lake, stored.empty() && checkpoints.front().undone < 0));
  TRY(start_replays(checkpoints, stored.empty()));
  is_read_ = task_.environment.links()->is_read(query_.name);
  return commit();  // fixes the place that start = "latest" means
}

Status Task::start_replays(const std::vector<Checkpoint>& checkpoints, bool is_new) {
  letters_.emplace(
      LetterReplay::Parts{task_, *engine_, *evaluator_, *publisher_, *changes_, [this] { return send(); }, stop_},
      checkpoints);
  return is_new ? letters_->skip_earlier_requests() : Ok{};
}

Status Task::start_engine(const std::vector<Checkpoint>& checkpoints, LakeStart& lake, bool is_new) {
  changes_.emplace(task_, undone_, select_->uses_previous(), checkpoints, is_new, stop_)
      .give_replacements_to(*evaluator_);
  engine_.emplace(*evaluator_, checkpoints, task_.environment.data,
                  [this] { return retention_.correctable_from(*engine_, lake_); });
  engine_->read_in_passes(backlog_);
  TRY(versions_->open(*publisher_, *reader_, undone_, {checkpoints, is_new}, stop_));
  evaluator_->use_past_tables([this](Millis window) { return versions_->show(window); });
  const Ranges correctable = versions_->take_correctable();
  for (const Range windows : correctable.all()) engine_->recompute_windows(windows);
  if (changes_->is_working()) engine_->mute_previews();
  if (query_.early > 0) TRY(read_early_results());
  auto restored = TAKE(lake.restore(*engine_, *changes_, stop_));
  upstream_.emplace(task_, *reader_, checkpoints);
  feed_.emplace(task_, *reader_, *engine_, *upstream_, *changes_, !query_.windows && select_->uses_previous());
  feed_->skip_repeats_of(std::move(restored));
  publisher_->replay() = Replay(checkpoints, static_cast<bool>(query_.windows));
  TRY(publisher_->lineage().resume(checkpoints));
  feed_->follow(
      publisher_->replay(), publisher_->lineage(), [this] { return send(); },
      [this](Millis window) { return recall_relayed(window); });
  corrector_.emplace(task_, *engine_, *evaluator_, retention_, lake_, *changes_).use_versions(*versions_);
  recomputer_.emplace(
      Recomputer::Parts{task_, *select_, *engine_, *versions_, *changes_, retention_, lake_, *publisher_});
  return Ok{};
}

// Open windows have results already, and only what differs from them may be written.
Status Task::read_early_results() {
  const auto places = TAKE(reader_->partitions(query_.to));
  auto scan = TAKE(Scan::since(*reader_, places, engine_->open()));
  const auto take = [&](const Record& record) -> Status {
    if (reader_->header(record, task_header) != task_.name()) return Ok{};
    return engine_->take_written(result_of(*reader_, record));
  };
  return scan.finish(take, stop_);
}

Status Task::recall_relayed(Millis window) {
  Relay& relay = evaluator_->relay();
  if (relay.knows(window) || select_->uses_previous()) return Ok{};
  TRY(commit());
  const auto reader = TAKE(open_reader(task_.environment.kafka, query_));
  const auto places = TAKE(reader->partitions(query_.to));
  auto scan = TAKE(Scan::since(*reader, places, window - source_timestamp_step));
  relay.begin_recall(window);
  const auto take = [&](const Record& record) -> Status {
    auto result = read_source_header(reader->header(record, source_header));
    if (!result) return Ok{};
    result->key = record.key.value_or("");
    result->value = record.value.value_or("");
    relay.recall(*result);
    return Ok{};
  };
  return scan.finish(take, stop_);
}

Status Task::run(const Report& report) {
  TRY(open());
  for (Instant next_report{}; !stop_ && !backlog_.is_over() && !has_stale_rows_;) {
    TRY(step());
    if (io::boottime_now() < next_report) continue;
    is_read_ = task_.environment.links()->is_read(query_.name);
    TRY(check_retention());
    update_progress();
    report(problem());
    next_report = io::boottime_now() + report_interval;
  }
  if (backlog_.is_over())
    LOG(info, "{}: the backlog does not fit into `scratch` or `memory`; reading it again, for a part of its windows",
        task_.name());
  return commit();
}

// A correction that is under way may have read the records too.
Status Task::follow_changes() {
  if (feed_->problem().empty()) undone_.follow(publisher_->client(), stop_);
  const Ranges dirty = engine_->dirty();
  bool needs_restart = TAKE(recomputer_->follow());
  needs_restart |= TAKE(changes_->take_entries(*engine_));
  if (!needs_restart && !corrector_->active()) needs_restart = TAKE(replay_letters());
  has_stale_rows_ = needs_restart || (corrector_->active() && engine_->dirty() != dirty);
  return Ok{};
}

Result<bool> Task::replay_letters() {
  if (feed_->problem().empty() && letters_->is_due()) {
    TRY(commit());
    if (auto needs_restart = letters_->begin(); !needs_restart || *needs_restart) return needs_restart;
  }
  if (!letters_->is_open() || !has_corrected_changes()) return false;
  TRY(send());
  letters_->note_stale(versions_->uncorrected());
  TRY(letters_->finish());
  TRY(commit());
  return false;
}

bool Task::has_corrected_changes() const {
  return !has_stale_rows_ && !engine_->are_previews_muted() && !corrector_->dirty().overlaps(engine_->undo());
}

// Whatever keeps a window from being computed again raises a doubt.
void Task::note_doubts() {
  const Range undo = engine_->undo();
  for (const Doubt& doubt : evaluator_->outbox().doubts) {
    const Range stale{std::max(doubt.times.from, undo.from), std::min(doubt.times.to, undo.to)};
    if (changes_->is_working()) changes_->note_stale(stale);
    letters_->note_stale(stale);
  }
  doubts_->report(io::wall_now().value());
}

Status Task::follow_tables() {
  TRY(select_->refresh_tables());
  for (TableFeed& table : tables_) TRY(table.step());
  TRY(versions_->follow(engine_->open()));
  if (!versions_->has_large_change()) return Ok{};
  TRY(commit());
  return versions_->store_in_parts(*publisher_, stop_);
}

// A single site's late records may still correct a window that the log has otherwise lost.
Status Task::drop_old_versions() {
  if (!versions_->uncorrected().empty()) {
    const auto expiry = TAKE(retention_.expiry(*engine_));
    if (expiry.results_from != no_time)
      versions_->forget_uncorrected_before(query_.windows.first_from(expiry.results_from));
  }
  if (!versions_->has_changed_before(engine_->open() - outage_max)) return Ok{};
  const auto correctable_from = TAKE(retention_.correctable_from(*engine_, lake_));
  if (correctable_from == no_time) return Ok{};
  TRY(versions_->drop_before(query_.windows.pane_of(std::min(correctable_from, engine_->open()) - outage_max)));
  return send();  // The rows must not go before their windows count as unknown, as they would in a large change.
}

Status Task::preview_recomputation() {
  for (const Instant end = io::boottime_now() + correction_turn;
       recomputer_->is_previewing() && io::boottime_now() < end;)
    TRY(recomputer_->step());
  return Ok{};
}

Status Task::step() {
  TRY(follow_changes());
  if (has_stale_rows_) return Ok{};
  TRY(follow_tables());
  if (query_.sites && feed_->problem().empty()) query_.sites->follow_labels();
  // Reading on while windows are due would only pile up rows.
  if (!windows_due_)
    TRY(feed_->step(corrector_->active() || recomputer_->is_previewing() ? Duration{} : idle_wait,
                    [this] { return evaluator_->outbox().size() >= outbox_max ? deliver() : Ok{}; }));
  for (const WriterDoubts& writer : upstream_->take_doubts()) doubts_->inherit(writer, io::wall_now().value());
  TRY(compute_windows());
  TRY(preview_windows());
  TRY(preview_recomputation());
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

// Early results get at most a tenth of the thread, and none while windows are due or a backlog is read.
Status Task::preview_windows() {
  const Instant begin = io::boottime_now();
  if (query_.early == 0 || windows_due_ || !feed_->has_caught_up() || begin < next_preview_) return Ok{};
  const auto computed = TAKE(engine_->preview_next());
  const Instant end = io::boottime_now();
  preview_time_ = Duration{preview_time_.value() + (end - begin).value()};
  if (computed) return Ok{};
  const Duration pause{9 * std::exchange(preview_time_, {}).value()};
  next_preview_ = end + std::max(milliseconds(query_.early), pause);
  return Ok{};
}

Status Task::check_retention() {
  if (io::boottime_now() < next_retention_check_ || !feed_->problem().empty()) return Ok{};
  auto problem = TAKE(too_short_retention(*reader_, task_, select_->uses_previous() ? nullptr : &lake_));
  retention_problem_ = std::move(problem);
  next_retention_check_ =
      io::boottime_now() + (retention_problem_.empty() ? retention_interval : retention_interval_in_problem);
  return drop_old_versions();
}

Status Task::correct_from_log() {
  if (corrector_->due(std::exchange(saw_late_, false))) {
    // With no other dirty window left, the next late record starts a new Checkpoint::late_from.
    next_late_run_ = {};
    TRY(compute_windows());
    TRY(commit());
    return corrector_->begin();
  }
  for (const Instant end = io::boottime_now() + correction_turn; corrector_->active() && io::boottime_now() < end;) {
    TRY(corrector_->step());
    if (evaluator_->outbox().size() >= outbox_max) TRY(send());
  }
  return Ok{};
}

bool Task::is_awaited_by_command(Duration age) const {
  if (changes_->is_working()) return has_corrected_changes();
  return age >= commit_clock && changes_->is_recent() && has_moved();
}

Status Task::deliver() {
  TRY(send());
  const Duration age = io::boottime_now() - committed_at_;
  const bool output = !uncommitted_.empty();
  const bool has_backlog = feed_->is_behind_by(backlog_min) || (corrector_->active() && !engine_->redo().empty());
  const bool urgent = output && age >= commit_with_output && !has_backlog;
  const bool due =
      urgent || age >= (output ? commit_in_backlog : commit_when_idle) || (age >= commit_without_output && has_moved());
  const bool awaited = is_read_ && age >= (query_.windows ? commit_closed_window : commit_clock) &&
                       !feed_->is_behind_by(backlog_min) && delivered().done != committed_.front().done;
  return due || awaited || is_awaited_by_command(age) ? commit() : Ok{};
}

Status Task::save_zones() {
  TRY(query_.sites->state());
  const ZoneLabels unsaved = query_.sites->take_unsaved();
  if (unsaved.empty()) return Ok{};
  if (!may_keep_zones_.has_value()) may_keep_zones_ = TAKE(publisher_->open_tables_topic());
  if (!*may_keep_zones_) return Ok{};
  uncommitted_.notes += unsaved.size();
  return send_kept_zones(unsaved, *publisher_);
}

Status Task::send() {
  if (query_.sites) TRY(save_zones());
  TRY(evaluator_->run_batch());
  const Engine::Counts counts = engine_->take_counts();
  totals_.records += counts.records;
  totals_.late += counts.late;
  saw_late_ |= counts.late > 0;
  Outbox& outbox = evaluator_->outbox();
  if (!outbox.doubts.empty()) note_doubts();
  uncommitted_.notes += TAKE(versions_->send(*publisher_));
  if (recomputer_->take_answered()) ++uncommitted_.notes;
  if (outbox.size() == 0) return Ok{};
  chained_alarms_.spare(outbox.results, publisher_->client());
  TRY(publisher_->send(outbox));
  uncommitted_.results += outbox.results.size();
  uncommitted_.dead_letters += outbox.dead_letters.size();
  for (Output& result : std::span(outbox.results).last(std::min(outbox.results.size(), last_results_max))) {
    if (progress_.last_results.size() == last_results_max) progress_.last_results.pop_front();
    progress_.last_results.push_back(std::move(result));
  }
  select_->recycle(outbox.results);
  outbox.dead_letters.clear();
  return Ok{};
}

Status Task::commit() {
  TRY(send());  // S5
  committed_.clear();
  engine_->narrow_redo(corrector_->dirty());
  engine_->narrow_undo(corrector_->dirty());
  if (changes_->is_working() && has_corrected_changes()) {
    changes_->finish();
    progress_.last_results.clear();
  }

  const Delivered progress = delivered();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    Checkpoint& checkpoint = committed_.emplace_back(engine_->checkpoint(i));
    corrector_->stamp(i, checkpoint);
    doubts_->stamp(i, checkpoint);
    changes_->stamp(checkpoint);
    letters_->stamp(checkpoint);
    versions_->stamp(checkpoint);
    checkpoint.home = task_.environment.home;
    checkpoint.done = progress.done;
    checkpoint.due = progress.due;
    checkpoint.ends = progress.ends;
    checkpoint.tasks = query_.split ? task_.topic_partitions : 0;
    checkpoint.writer = upstream_->last_writer(i);
    checkpoint.carried = carried_names(select_->columns());
    checkpoint.origins = origins_text(select_->columns(), task_.inputs[i].topic);
  }
  TRY(publisher_->commit(committed_));
  committed_at_ = io::boottime_now();
  has_worked_ |= uncommitted_.results > 0;
  totals_.results += uncommitted_.results;
  totals_.dead_letters += uncommitted_.dead_letters;
  uncommitted_ = {};
  return Ok{};
}

Delivered Task::delivered() const {
  const Millis done = std::max<Millis>(engine_->done(), 0);
  const Millis due = query_.windows ? query_.windows.end_of(done) + query_.after + query_.wait : done;
  return {done, std::max(due, upstream_->due()), query_.windows ? query_.windows.end_of(done) : no_time};
}

bool Task::has_moved() const {
  for (std::size_t i = 0; i < committed_.size(); ++i) {
    const Checkpoint now = engine_->checkpoint(i);
    if (now.offset != committed_[i].offset || now.from != committed_[i].from) return true;
  }
  return corrector_->dirty() != committed_.front().dirty || delivered().done != committed_.front().done;
}

void Task::update_progress() {
  progress_.inputs.clear();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i)
    progress_.inputs.push_back({task_.inputs[i], committed_[i].offset, feed_->lag(i)});
  progress_.warning = warning();
  progress_.event_time = engine_->event_time();
  progress_.rows = static_cast<std::int64_t>(engine_->store().rows());
  progress_.scratch_bytes = static_cast<std::int64_t>(engine_->store().scratch_bytes());
  progress_.dirty_windows = query_.windows ? corrector_->dirty().count(query_.windows) : 0;
  const bool idle =
      !windows_due_ && progress_.dirty_windows == 0 && uncommitted_.results + uncommitted_.dead_letters == 0;
  has_worked_ |= idle && feed_->has_caught_up();
}

std::string Task::problem() {
  if (!feed_->problem().empty()) return feed_->problem();
  if (!engine_->complaint().empty()) return query_.path + ": " + engine_->complaint();
  if (engine_->done() < engine_->partial() && io::wall_now().value() < engine_->partial())
    return fmt::format(
        "{}: its windows before {} get no further result, because retention has deleted a part of their records, or a "
        "former cluster has them; keep its input in a lake, or raise retention.ms beyond the length of a window",
        query_.path, text::format_iso8601(WallMillis{engine_->partial()}));
  if (!corrector_->problem().empty()) return query_.path + ": " + corrector_->problem();
  if (!may_keep_zones_.value_or(true)) return lacks_tables_topic(query_, "the time zones of its sites");
  if (std::string problem = versions_->problem(); !problem.empty()) return problem;
  if (!retention_problem_.empty()) return retention_problem_;
  if (std::string problem = upstream_->problem(); !problem.empty()) return problem;
  for (const TableFeed& table : tables_)
    if (std::string problem = table.problem(); !problem.empty()) return problem;
  const std::string complaint = evaluator_->rejections().complaint();
  return complaint.empty() ? "" : query_.path + ": " + complaint + " (see topic " + dead_letter_topic + ")";
}

std::string Task::warning() const {
  if (std::string doubt = select_->doubt(); !doubt.empty()) return doubt;
  if (query_.sites && !query_.sites->warning().empty()) return query_.path + ": " + query_.sites->warning();
  return upstream_->warning();
}

}  // namespace edgelog::streams
