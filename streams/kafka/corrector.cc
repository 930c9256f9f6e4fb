#include "streams/kafka/corrector.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "common/text/uncertain_time.h"
#include "common/uplink/names.h"

namespace edgelog::streams {
namespace {

// A returning site sends its backlog in one go; one pass at its end is cheaper than many.
constexpr Duration quiet_before_pass = seconds(2), pass_delay_max = seconds(60);
constexpr Duration lake_retry = seconds(5);

Delivery delivery_of(const KafkaReader& reader, const Record& record) {
  Delivery delivery{.received = std::clamp<Millis>(record.at_ms, 0, end_of_time)};
  for (const auto& header : reader.headers(record)) {
    delivery.by_agent |= header.first == uplink::header_origin;
    delivery.in_order &= header.first != uplink::header_late && header.first != text::uncertain_header &&
                         header.first != text::import_header;
  }
  return delivery;
}

std::string show_time(Millis time) { return text::format_iso8601(WallMillis{time}); }

}  // namespace

bool Corrector::due(bool late_records) {
  const Instant now = io::boottime_now();
  const bool needed = !active() && !engine_.restoring() && engine_.dirty().overlaps({no_time, engine_.kept_from()});
  if (late_records) late_at_ = now;
  if (!needed || clean_at_ == never) clean_at_ = now;
  return needed && now >= not_before_ &&
         (is_continued_ || now - late_at_ >= quiet_before_pass || now - clean_at_ >= pass_delay_max);
}

Ranges Corrector::dirty() const {
  Ranges all;
  all.add(engine_.dirty());
  if (correction_) all.add(correction_->pending());
  return all;
}

void Corrector::stamp(std::size_t input, Checkpoint& checkpoint) const {
  checkpoint.dirty = dirty();
  if (active()) checkpoint.late_from = std::min(checkpoint.late_from, late_from_[input]);
  if (checkpoint.dirty.empty()) checkpoint.late_from = -1;
}

void Corrector::report_lost(const Ranges& lost, std::string_view why) {
  if (lost.empty()) return;
  const Range all{lost.all().front().from, lost.all().back().to};
  const std::string reason = fmt::format("the windows from {} to {} may lack late records or other changes: {}",
                                         show_time(all.from), show_time(all.to), why);
  LOG(warning, "{}: {}", task_.name(), reason);
  Outbox& outbox = evaluator_.outbox();
  outbox.dead_letters.push_back(
      dead_letter_json(query_, {.reason = reason, .topic = query_.sources.front().topic, .in_doubt = all}));
  outbox.doubts.push_back({all});
}

Status Corrector::begin() {
  begun_ = io::boottime_now();
  late_from_.clear();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) late_from_.push_back(engine_.checkpoint(i).late_from);
  const Millis first = choose_first();
  const auto sourced_until = choose_sources(first);
  if (!sourced_until) {
    wait_for_lake(sourced_until.error());
    return Ok{};
  }
  problem_.clear();
  const Millis end = std::min({*sourced_until, query_.windows.first_from(first + span_max_), engine_.kept_from()});
  correction_.emplace(evaluator_, engine_.dirty().take({first, end}), engine_.store().empty_from(),
                      task_.environment.data);
  correction_->redo(engine_.redo());
  if (!query_.alarm.empty() && changes_.has_erased()) correction_->spare_alarms(task_.environment.data);
  is_continued_ = engine_.dirty().overlaps({no_time, engine_.kept_from()});
  LOG(info, "{}: reading {} again for {} windows from {} on", task_.name(), tables_ ? "the lake" : "the log",
      correction_->pending().count(query_.windows), show_time(first));
  auto reader = TAKE(open_reader(task_.environment.kafka, query_));
  reader_ = std::move(reader);
  return start_results({first, end});
}

// A search by time stops at the first commit marker, whose time is the present. So each pass over past years would read
// the results of all earlier ones, if the first did not tell it that there are none for its own windows.
Status Corrector::start_results(Range windows) {
  const bool has_none = windows.from >= unwritten_.from && windows.to <= unwritten_.to;
  if (windows.from < unwritten_.to) unwritten_.from = std::max(unwritten_.from, windows.to);
  if (has_none) return start_input();
  unseen_ = {windows.to, engine_.kept_from()};
  const auto places = TAKE(reader_->partitions(query_.to));
  auto scan = TAKE(Scan::since(*reader_, places, windows.from));
  scan_ = std::move(scan);
  phase_ = Phase::results;
  return Ok{};
}

Status Corrector::start_input() {
  const auto starts = TAKE(offsets_from(*reader_, task_.inputs, no_time));
  bool by_site = evaluator_.locality() != Locality::fleet;
  Millis ahead = 0;
  by_source_.assign(query_.sources.size(), {});
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    const Place& place = task_.inputs[i];
    const Checkpoint checkpoint = engine_.checkpoint(i);
    auto& of_topic = by_source_[std::ranges::find(query_.sources, place.topic, &Source::topic)->first_of_topic];
    of_topic.resize(static_cast<std::size_t>(place.partition));
    of_topic.push_back(&(inputs_[place] = {i, checkpoint.origin, checkpoint.edited, late_from_[i]}));
    by_site = by_site && late_from_[i] >= (tables_ && tables_->has(place.topic) ? 0 : starts.at(place));
    until_[place] = checkpoint.offset;  // Later records make their windows dirty again.
    ahead = std::max(ahead, checkpoint.ahead);
  }
  const Range windows{correction_->pending().all().front().from, correction_->pending().all().back().to};
  TRY(choose_offsets(by_site, ahead));
  now_ = io::wall_now().value();
  TRY(give_up_deleted(by_site));  // what is deleted from now on makes the scan fail
  if (!tables_) return start_log();
  tables_->start(windows);
  phase_ = Phase::lake;
  return Ok{};
}

Status Corrector::start_log() {
  auto scan = TAKE(Scan::between(*reader_, from_, until_));
  scan_ = std::move(scan);
  phase_ = Phase::log;
  return Ok{};
}

Status Corrector::take_event(const Input& input, const Event& event, const std::optional<Delivery>& delivery) {
  correction_->note(event, event.offset >= input.late_from, delivery);
  return correction_->take(event, input.origin, now_, input.edited);
}

Status Corrector::take_result(const Record& record) {
  if (reader_->header(record, task_header) != task_.name()) return Ok{};
  const Output result = result_of(*reader_, record);
  if (unseen_.has(result.time)) unseen_.to = result.time;
  return correction_->take_written(result);
}

Status Corrector::take(const Record& record) {
  if (phase_ == Phase::results) return take_result(record);
  if (tables_ && tables_->repeats(*reader_, record)) return Ok{};
  const Input& input = inputs_.at(reader_->place(record.place));
  const Event event = changes_.booked(input.index, event_of(query_, *reader_, record));
  if (!changes_.counts(input.index, event))
    return event.import.empty() ? correction_->take_erased(event, input.origin, now_) : Ok{};
  if (record.offset < input.cut) return Ok{};
  return take_event(input, event, reads_all_ ? std::optional(delivery_of(*reader_, record)) : std::nullopt);
}

Status Corrector::take_row(const Event& event) {
  const std::vector<const Input*>& of_topic = by_source_[event.source];
  const auto partition = static_cast<std::size_t>(event.partition);
  if (partition >= of_topic.size() || of_topic[partition] == nullptr) return Ok{};
  const Input& input = *of_topic[partition];
  if (!changes_.counts(input.index, event)) return Ok{};
  return take_event(input, changes_.booked(input.index, event), std::nullopt);
}

Status Corrector::step_lake() {
  Status taken = Ok{};
  const auto more = tables_->step([&](const Event& event) { return taken = take_row(event); });
  if (!taken) return retry_with_half(taken.error());
  if (more) return *more ? Ok{} : start_log();
  put_back();
  wait_for_lake(more.error());
  return Ok{};
}

Status Corrector::step() {
  if (phase_ == Phase::lake) return step_lake();
  if (phase_ == Phase::windows) {
    const auto more = TAKE(correction_->correct_next());
    if (!more) end();
  } else if (!scan_->done()) {
    const Status status = scan_->step([&](const Record& record) { return take(record); }, milliseconds(2));
    if (!status) return retry_with_half(status.error());
  } else if (phase_ == Phase::results) {
    if (was_redo_ || unwritten_.empty()) unwritten_ = unseen_;
    return start_input();
  } else {
    finish_reading();
  }
  return Ok{};
}

void Corrector::finish_reading() {
  scan_.reset();
  reader_.reset();
  phase_ = Phase::windows;
  report_lost(correction_->finish_reading(), lost_to_retention);
  report_lost(correction_->give_up_unusable(),
              "they have records that the query cannot use since its file was edited; declare new fields with ?");
  if (const std::string reason = correction_->unusable_records(); tables_ && !reason.empty())
    evaluator_.outbox().dead_letters.push_back(dead_letter_json(query_, {reason, query_.sources.front().topic}));
  tables_.reset();
}

void Corrector::put_back() {
  engine_.put_back(correction_->pending(), late_from_);
  correction_.reset();
  tables_.reset();
  scan_.reset();
  reader_.reset();
}

void Corrector::wait_for_lake(const Error& error) {
  if (problem_.empty()) LOG(warning, "{}: cannot correct old windows: {}; retrying", task_.name(), error.what);
  problem_ = "its old windows are not corrected yet: " + error.what;
  not_before_ = io::boottime_now() + lake_retry;
}

Status Corrector::retry_with_half(const Error& error) {
  const Ranges& windows = correction_->pending();
  if (error.code != Code::full || windows.count(query_.windows) <= 1) return error;
  span_max_ = (windows.all().back().to - windows.all().front().from) / 2;
  // One long window and a short one would be tried together again and again.
  if (windows.count(query_.windows) == 2) span_max_ = 1;
  put_back();
  return Ok{};
}

// A device whose clock is always days behind must not keep the task reading the log again all the time.
void Corrector::end() {
  const Instant now = io::boottime_now();
  LOG(info, "{}: corrected these windows in {} ms", task_.name(), to_millis(now - begun_));
  correction_.reset();
  engine_.narrow_redo(dirty());
  if (late_at_ > begun_ && !is_continued_)
    not_before_ = now + std::min(Duration{2 * (now - begun_).value()}, pass_delay_max);
  if (engine_.dirty().empty()) span_max_ = end_of_time;
}

}  // namespace edgelog::streams
