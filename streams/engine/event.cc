#include "streams/engine/event.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/base/hash.h"
#include "common/meter/intervals.h"
#include "common/text/history.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/uncertain_time.h"
#include "streams/query/decoder.h"
#include "streams/query/output.h"
#include "streams/query/site_clocks.h"

namespace edgelog::streams {
namespace {

constexpr Millis year_10000 = 253'402'300'800'000;

// Each unit covers the years 1973 to 5138.
std::int64_t guess_per_second(double number) {
  std::int64_t per_second = 1;
  while (number / static_cast<double>(per_second) >= 1e11 && per_second < 1'000'000'000) per_second *= 1'000;
  return per_second;
}

// -1 if the text is no number, or no time.
Millis time_in_number(std::string_view text, std::int64_t per_second) {
  const double number = text::to_number<double>(text).value_or(-1);
  if (!(number >= 0 && number < 9e18)) return -1;
  if (per_second == 0) per_second = guess_per_second(number);
  if (per_second == 1) return number < 1e12 ? std::llround(number * 1'000) : -1;
  return text::to_number<std::int64_t>(text).value_or(static_cast<std::int64_t>(number)) / (per_second / 1'000);
}

const Zone* zone_of_key(const Query& query, std::string_view key) {
  if (!query.has_several_zones()) return query.zone ? &*query.zone : nullptr;
  const SiteClocks::Clock* const clock = query.sites->of(key);
  return clock == nullptr ? nullptr : &clock->zone;
}

}  // namespace

void EventHeaders::note(std::string_view name, std::string_view value) {
  if (!name.starts_with("edgelog.")) return;
  has_any = true;
  times.note(name, value);
  if (name == text::uncertain_header) uncertain = value;
  if (name == task_header) task = value;
  if (name == row_header) row = value;
  if (name == source_header) source = value;
  if (name == text::import_header) import = value;
  if (name == again_header) again = value;
}

std::string_view EventHeaders::of_result(std::string_view name) const {
  if (name == task_header) return task;
  if (name == row_header) return row;
  return name == source_header ? source : std::string_view();
}

bool Event::may_need_headers(const Query& query) const {
  static_assert(source_timestamp_step == text::import_timestamp_step);
  return query.reads_time_headers() || !query.windows || timestamp % source_timestamp_step == 0 || looks_like_result();
}

// An import arrives years late, so it counts at its own time whatever the query goes by.
void Event::use_headers(const Query& query, const EventHeaders& headers) {
  const bool has_round_timestamp = timestamp % source_timestamp_step == 0;
  if (has_round_timestamp) import = headers.import;
  has_headers = headers.has_any;
  is_past = !import.empty() || !headers.again.empty();
  if (query.reads_time_headers() || !import.empty()) {
    text::TimeHeaders times = headers.times;
    if (times.clock.empty()) times.time = {};
    use_time_headers(import.empty() ? query.time_source : TimeSource::event, times, !headers.uncertain.empty());
  }
  if (!import.empty()) return;
  use_result_headers(query, headers);
  use_time_field(query);
}

void Event::use_time_headers(TimeSource wanted, const text::TimeHeaders& headers, bool marked_uncertain) {
  time_uncertain = text::is_time_uncertain(marked_uncertain, headers);
  const text::EventTimes times = text::event_times(timestamp, headers);
  event_time = times.event_time.value_or(no_time);
  arrival_time = times.arrival_time.value_or(no_time);
  if (wanted == TimeSource::event) time = times.event_time.value_or(timestamp);
  if (wanted == TimeSource::arrival) time = times.arrival_time.value_or(timestamp);
  // Running queries have counted records by this older rule, which does not know edgelog.taken.
  if (wanted == TimeSource::device && headers.clock == "ok")
    if (const Millis given = text::to_number<Millis>(headers.time).value_or(-1); given >= 0) time = given;
}

bool Event::looks_like_result() const { return value && value->starts_with(window_member); }

// A source that takes its time or its groups from a field cannot follow a relayed retraction, which has none.
void Event::use_result_headers(const Query& query, const EventHeaders& headers) {
  if (!value || (headers.task.empty() && headers.source.empty())) return;
  const auto result = text::read_result(*value, [&](std::string_view name) { return headers.of_result(name); });
  if (!result) return;
  const auto needs_fields = [&](const Source& each) {
    return each.first_of_topic == source && (each.by || !each.time.name.empty());
  };
  if (result->relayed && std::ranges::any_of(query.sources, needs_fields)) return;
  const std::uint64_t writer =
      result->relayed ? text::number_in<std::uint64_t>(result->query) : fnv1a(result->query) << 1U | 1U;
  if (writer == 0) return;
  time = std::max<Millis>(result->window_ms, 0);
  revision = {writer, result->row, result->retracted, result->replaces > 0};
}

// A retraction has no fields, so the result of a window keeps the window's time.
void Event::use_time_field(const Query& query) {
  const TimeField& field = query.sources[source].time;
  if (field.name.empty() || revision) return;
  thread_local Decoder decoder;
  const auto members = decoder.members(value.value_or(""));
  time_fault = "is missing, or the record is no JSON object";
  if (!members) return;
  const auto found = std::find_if((*members)->rbegin(), (*members)->rend(),
                                  [&](const json::Field& member) { return member.name == field.name; });
  if (found == (*members)->rend()) return;
  Millis parsed = time_in_number(found->value.text, field.per_second);
  if (const auto written = parsed < 0 ? text::parse_iso8601(found->value.text) : std::nullopt) {
    time_fault = R"(has no UTC offset; add the device's zone to the query, such as zone = "UTC")";
    const Zone* const zone = written->offset_minutes ? nullptr : zone_of_key(query, key);
    if (!written->offset_minutes && zone == nullptr) return;
    parsed = zone == nullptr ? written->wall().value() : zone->from_local(written->wall().value());
  }
  time_fault = "is neither a time in ISO 8601 nor a number of seconds or milliseconds since 1970";
  if (parsed < 0 || parsed >= year_10000) return;
  time_fault = nullptr;
  time = parsed;
  if (timestamp < 0) timestamp = time;
}

// Another query's result has the time at which its window begins, and belongs to that window.
void Event::book_reading(const Query& query) {
  const Source& own = query.sources[source];
  if (own.counters.empty() || revision || time <= 0 || meter::booked_at(time) == time) return;
  thread_local Decoder decoder;
  const auto members = decoder.members(value.value_or(""));
  const auto is_reading = [&](const json::Field& member) {
    return member.value.kind != json::Kind::null && std::ranges::any_of(own.counters, [&](std::size_t field) {
             return own.declared[field].name == member.name;
           });
  };
  if (members && std::ranges::any_of(**members, is_reading)) move_to_booked_time();
}

void Event::move_to_booked_time() {
  const Millis read = std::exchange(time, meter::booked_at(time));
  if (event_time == read) event_time = time;
  if (arrival_time == read) arrival_time = time;
}

}  // namespace edgelog::streams
