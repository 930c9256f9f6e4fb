#include "streams/ask/portion.h"

#include <fmt/format.h>

#include <utility>

#include "common/text/connect_marks.h"
#include "common/text/uncertain_time.h"
#include "streams/query/output.h"

namespace edgelog::streams {
namespace {

bool has_usable_time(const Event& event) { return event.time >= 0 && event.time < end_of_time / 4; }

// Whether the answer leaves such an event out depends on the type of its field, which is not known yet.
bool is_out_of_range(const json::Value& value) {
  constexpr std::size_t safe_digits = 300;
  const auto is_exponent = [](char c) { return c == 'e' || c == 'E'; };
  return value.kind == json::Kind::number &&
         (value.raw.size() > safe_digits || std::ranges::any_of(value.raw, is_exponent)) &&
         std::isnan(reading_in(value));
}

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
  EventHeaders known;
  record::HeaderReader headers(view.record);
  for (record::HeaderView header; headers.next(header);)
    known.note(header.key, as_text(header.value.value_or(Bytes{})));
  event.use_time_headers(query.time_source, known.times, !known.uncertain.empty());
  event.use_result_headers(query, known);
  return event;
}

Origin origin_of(const ops::EventView& view) {
  return view.header(text::mirror_header).empty() ? Origin::other : Origin::source;
}

void FirstReadings::add(std::string_view key, Millis time) {
  auto known = by_key.find(key);
  if (known == by_key.end()) known = by_key.emplace(key, time).first;
  known->second = std::min(known->second, time);
}

Status Portion::reduce(const Event& event, Origin origin) {
  if (!event.value) return Error{Code::invalid, "the record has no value"};
  if (!has_usable_time(event)) return Error{Code::invalid, "the record has no usable timestamp"};
  if (!event.revision.retracted) return survey.take(event, origin, reduced_);
  reduced_ = "{}";
  return Ok{};
}

bool Portion::is_of_named_site(const Event& event) {
  if (scope_.sites.has(event.key)) return true;
  if (!scope_.sites.by_column || !may_name_own_site(event)) return false;
  if (event.revision) return true;  // It may replace a result of the site.
  const json::Field* const site = survey.member_of(event.value.value_or(""), "site");
  return site != nullptr && (site->value.kind != json::Kind::string || scope_.sites.has(site->value.text));
}

bool Portion::admits_time(const Event& event) {
  const bool is_asked = event.time >= asked_.from && event.time < asked_.to;
  if (!is_asked && event.arrival_time != no_time && scope_.is_inside(event.arrival_time)) ++counts.only_arrived;
  return scope_.reads(event.time);
}

void Portion::count(const Event& event) {
  if (!scope_.is_inside(event.time)) return;
  heard |= !event.revision.retracted;
  ++counts.records;
  counts.oldest = std::min(counts.oldest, event.time);
  counts.newest = std::max(counts.newest, event.time);
  counts.uncertain += event.time_uncertain ? 1U : 0U;
}

std::optional<std::string_view> Portion::admit(const Event& event, Origin origin) {
  if (!is_of_named_site(event)) return std::nullopt;
  // The event_time of a result is not the time of its window.
  voids_scope |= event.revision && !scope_.columns.empty();
  if (!scope_.has_device(event.key) || !admits_time(event)) {
    for (const std::string& name : scope_.columns)
      voids_scope |=
          keeps_own_field(event, origin, name) && survey.member_of(event.value.value_or(""), name) != nullptr;
    return std::nullopt;
  }
  if (const Status usable = reduce(event, origin); !usable) {
    if (scope_.is_inside(event.time))
      counts.skipped.add(fmt::format("offset {} of {}-{}: {}", event.offset, outline_.sources[source_].topic,
                                     event.partition, usable.error().what));
    return std::nullopt;
  }
  count(event);
  counts.has_results |= static_cast<bool>(event.revision);
  if (scope_.looks_back() && survey.took_number()) first_readings.add(event.key, event.time);
  if (shortcut_.works_in_scan() && !event.revision && take_shortcut(event)) return std::nullopt;
  return reduced_;
}

// Of two members with one name, the last counts.
bool Portion::take_shortcut(const Event& event) {
  values_.assign(shortcut_.numbers.size(), no_number);
  for (const json::Field& member : survey.members()) {
    voids_shortcut |= is_out_of_range(member.value);
    for (std::size_t i = 0; i < values_.size(); ++i)
      if (member.name == shortcut_.numbers[i].field) values_[i] = reading_in(member.value);
  }
  if (!shortcut_.folds()) return !shortcut_.passes(values_.data());
  if (scope_.is_inside(event.time)) partials.add(partials.place_of(event.key), event.time, values_.data());
  return true;
}

void Portion::take(const ops::EventView& view) {
  const Origin origin = origin_of(view);
  if (!std::exchange(has_taken_, true)) is_mirror = origin == Origin::source;
  const Event event = asked_event(outline_, source_, view);
  if (const auto value = admit(event, origin)) events.add(outline_, event, *value);
}

}  // namespace edgelog::streams
