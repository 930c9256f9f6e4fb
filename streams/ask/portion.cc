#include "streams/ask/portion.h"

#include <fmt/format.h>

#include "common/text/uncertain_time.h"
#include "streams/query/output.h"

namespace edgelog::streams {
namespace {

bool has_usable_time(const Event& event) { return event.time >= 0 && event.time < end_of_time / 4; }

}  // namespace

void PeriodCounts::merge(const PeriodCounts& later) {
  records += later.records;
  uncertain += later.uncertain;
  only_arrived += later.only_arrived;
  oldest = std::min(oldest, later.oldest);
  newest = std::max(newest, later.newest);
  skipped.merge(later.skipped);
  has_results |= later.has_results;
}

Event asked_event(const Query& query, std::size_t source, const ops::EventView& view) {
  Event event{source, view.partition.value(), view.offset, view.time_ms, view.time_ms, view.key()};
  if (view.record.value) event.value = view.value();
  text::TimeHeaders times;
  std::string_view uncertain, task, row, relayed;
  record::HeaderReader headers(view.record);
  for (record::HeaderView header; headers.next(header);) {
    const std::string_view value = as_text(header.value.value_or(Bytes{}));
    times.note(header.key, value);
    if (header.key == text::uncertain_header) uncertain = value;
    if (header.key == task_header) task = value;
    if (header.key == row_header) row = value;
    if (header.key == source_header) relayed = value;
  }
  event.use_time_headers(query.time_source, times, !uncertain.empty());
  if (!task.empty() && event.looks_like_result()) event.use_result_headers(task, row);
  if (!relayed.empty() && !event.revision && view.time_ms % source_timestamp_step == 0)
    event.use_source_header(query, relayed);
  return event;
}

bool shapes_columns(const Question& question, const Query& outline, const Event& event) {
  return has_usable_time(event) && !event.revision.retracted &&
         event.time >= question.from.value_or(0) - outline.silence && event.time < question.to.value_or(end_of_time);
}

bool is_in_period(const Question& question, Millis time) {
  return time >= question.from.value_or(no_time) && time < question.to.value_or(end_of_time);
}

Status Portion::reduce(const Event& event) {
  if (!event.value) return Error{Code::invalid, "the record has no value"};
  if (!has_usable_time(event)) return Error{Code::invalid, "the record has no usable timestamp"};
  if (!event.revision.retracted) return survey.take(*event.value, reduced_);
  reduced_ = "{}";
  return Ok{};
}

void Portion::take(const ops::EventView& view) {
  const Event event = asked_event(outline_, source_, view);
  const bool is_inside = is_in_period(question_, event.time);
  if (!named_.has(event.key)) {
    heard |= shapes_columns(question_, outline_, event) && survey.learn(view.value()) && is_inside;
    return;
  }
  if (!is_inside) {
    const Millis from = question_.from.value_or(no_time);
    counts.only_arrived += event.arrival_time != no_time && is_in_period(question_, event.arrival_time) ? 1U : 0U;
    // The period's first step of a counter begins before the period.
    if (event.time < from && event.time >= from - outline_.silence && reduce(event))
      events.add(outline_, event, reduced_);
    return;
  }
  if (const Status usable = reduce(event); !usable)
    return counts.skipped.add(fmt::format("offset {} of {}-{}: {}", event.offset, outline_.sources[source_].topic,
                                          event.partition, usable.error().what));
  heard |= !event.revision.retracted;
  ++counts.records;
  counts.has_results |= static_cast<bool>(event.revision);
  counts.oldest = std::min(counts.oldest, event.time);
  counts.newest = std::max(counts.newest, event.time);
  counts.uncertain += event.time_uncertain ? 1U : 0U;
  events.add(outline_, event, reduced_);
}

}  // namespace edgelog::streams
