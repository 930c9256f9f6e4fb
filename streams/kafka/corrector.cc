#include "streams/kafka/corrector.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "common/text/uncertain_time.h"
#include "common/uplink/names.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

// A returning site sends its backlog in one go; one pass at its end is cheaper than many.
constexpr Duration quiet_before_pass = seconds(2), pass_delay_max = seconds(60);

constexpr std::string_view lost_to_retention = "retention deleted part of them before their correction";

Delivery delivery_of(const KafkaReader& reader, const Record& record) {
  Delivery delivery{.received = std::clamp<Millis>(record.at_ms, 0, end_of_time)};
  for (const auto& header : reader.headers(record)) {
    delivery.by_agent |= header.first == uplink::header_origin;
    delivery.in_order &= header.first != uplink::header_late && header.first != text::uncertain_header;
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
  return needed && now >= not_before_ && (now - late_at_ >= quiet_before_pass || now - clean_at_ >= pass_delay_max);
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

Status Corrector::give_up_deleted(bool by_site) {
  auto expiry = retention_.expiry(engine_);
  if (!expiry) return expiry.error();
  report_lost(
      correction_->give_up_before(query_.windows.first_from(reads_all_ ? expiry->fixed_until : expiry->complete_from)),
      lost_to_retention);
  correction_->allow_for(std::move(*expiry), by_site);
  return Ok{};
}

void Corrector::report_lost(const Ranges& lost, std::string_view why) {
  if (lost.empty()) return;
  const Range all{lost.all().front().from, lost.all().back().to};
  const std::string reason =
      fmt::format("the windows from {} to {} may lack late records: {}", show_time(all.from), show_time(all.to), why);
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
  const Millis first = *engine_.dirty().first_from(no_time);
  const Millis end = query_.windows.first_from(first + span_max_);
  correction_.emplace(evaluator_, engine_.dirty().take({first, std::min(end, engine_.kept_from())}),
                      engine_.store().empty_from(), task_.environment.data);
  LOG(info, "{}: late records; reading the log again for {} windows from {} on", task_.name(),
      correction_->pending().count(query_.windows), show_time(first));
  auto reader = open_reader(task_.environment.kafka, query_);
  if (!reader) return reader.error();
  reader_ = std::move(*reader);
  const auto places = reader_->partitions(query_.to);
  if (!places) return places.error();
  auto scan = Scan::since(*reader_, *places, first);
  if (!scan) return scan.error();
  scan_ = std::move(*scan);
  phase_ = Phase::results;
  return Ok{};
}

// Late records after today's positions make their windows dirty again.
Status Corrector::start_input() {
  const auto starts = offsets_from(*reader_, task_.inputs, no_time);
  if (!starts) return starts.error();
  const auto complete_from = retention_.complete_from(engine_, Duration{});
  if (!complete_from) return complete_from.error();
  bool by_site = evaluator_.locality() != Locality::fleet;
  Positions until;
  Millis ahead = 0;
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    const Checkpoint checkpoint = engine_.checkpoint(i);
    inputs_[task_.inputs[i]] = {checkpoint.origin, checkpoint.edited, late_from_[i]};
    by_site = by_site && late_from_[i] >= starts->at(task_.inputs[i]);
    until[task_.inputs[i]] = checkpoint.offset;
    ahead = std::max(ahead, checkpoint.ahead);
  }
  const Millis first = *correction_->pending().first_from(no_time);
  reads_all_ = by_site && first < *complete_from;
  auto from = reads_all_ ? starts : offsets_needed(*reader_, query_, task_.inputs, first, ahead);
  if (!from) return from.error();
  for (auto& [place, offset] : *from)
    if (margin_before(query_, place.topic) + query_.silence == 0) offset = std::max(offset, inputs_.at(place).origin);
  auto scan = Scan::between(*reader_, *from, std::move(until));
  if (!scan) return scan.error();
  scan_ = std::move(*scan);
  phase_ = Phase::input;
  now_ = io::wall_now().value();
  return give_up_deleted(by_site);  // what is deleted from now on makes the scan fail
}

Status Corrector::take(const Record& record) {
  if (phase_ == Phase::input) {
    if (text::is_history(*reader_, record)) return Ok{};
    const Input& input = inputs_.at(reader_->place(record.place));
    const Event event = event_of(query_, *reader_, record);
    correction_->note(event, record.offset >= input.late_from,
                      reads_all_ ? std::optional(delivery_of(*reader_, record)) : std::nullopt);
    return correction_->take(event, input.origin, now_, input.edited);
  }
  return reader_->header(record, task_header) == task_.name() ? correction_->take_written(result_of(*reader_, record))
                                                              : Ok{};
}

Status Corrector::step() {
  if (phase_ == Phase::windows) {
    const auto more = correction_->correct_next();
    if (!more) return more.error();
    if (!*more) end();
  } else if (!scan_->done()) {
    const Status status = scan_->step([&](const Record& record) { return take(record); }, milliseconds(2));
    if (!status) return retry_with_half(status.error());
  } else if (phase_ == Phase::results) {
    return start_input();
  } else {
    scan_.reset();
    reader_.reset();
    phase_ = Phase::windows;
    report_lost(correction_->finish_reading(), lost_to_retention);
    report_lost(correction_->give_up_unusable(),
                "they have records that the query cannot use since its file was edited; declare new fields with ?");
  }
  return Ok{};
}

Status Corrector::retry_with_half(const Error& error) {
  const Ranges& windows = correction_->pending();
  if (error.code != Code::full || windows.count(query_.windows) <= 1) return error;
  span_max_ = (windows.all().back().to - windows.all().front().from) / 2;
  // One long window and a short one would be tried together again and again.
  if (windows.count(query_.windows) == 2) span_max_ = 1;
  engine_.put_back(windows, late_from_);
  correction_.reset();
  return Ok{};
}

// A device whose clock is always days behind must not keep the task reading the log again all the time.
void Corrector::end() {
  const Instant now = io::boottime_now();
  LOG(info, "{}: corrected these windows in {} ms", task_.name(), to_millis(now - begun_));
  correction_.reset();
  if (late_at_ > begun_) not_before_ = now + std::min(Duration{2 * (now - begun_).value()}, pass_delay_max);
  if (engine_.dirty().empty()) span_max_ = end_of_time;
}

}  // namespace edgelog::streams
