#include "watch/alerts/repeats.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "common/fleet/alarm_kinds.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::string_view series_prefix = "series/";

// An agent that only claims a site must not quiet that site's own doors.
std::string series_key(const Notice& alarm) {
  const AlarmFacts& facts = alarm.alarm;
  const std::string identity =
      fmt::format("{}/{}/{}/{}/{}", facts.source_hash(), std::max<std::int64_t>(0, facts.channel),
                  facts.stranger ? facts.sender : 0, alarm.subject, alarm.site);
  return fmt::format("{}{:016x}", series_prefix, fnv1a(identity));
}

void visit_series(auto& series, auto number) {
  number("began_ms", series.began_ms);
  number("last_ms", series.last_ms);
  number("resumed_ms", series.resumed_ms);
  number("onsets", series.onsets);
  number("told_ms", series.told_ms);
  number("told_onsets", series.told_onsets);
  number("counts_told", series.counts_told);
  number("id", series.id);
  number("night_ms", series.night_ms);
}

// The alarms of a backlog arrive together and are told in any order, so only their events know of a door's quiet hours.
bool is_apart_from(const Series& series, const Notice& alarm, std::int64_t wall_ms) {
  const auto is_long_after = [wall_ms](const Notice& later, const Notice& earlier) {
    // The last event of a replaced alarm is the first of its successor.
    const std::int64_t last_ms = earlier.ended_by == "repeat" ? earlier.alarm.event_ms : earlier.alarm.last_ms;
    return std::min(later.alarm.event_ms, wall_ms) - last_ms >= Series::door_quiet_ms;
  };
  return series.is_quiet(wall_ms) ||
         (is_door_alarm(alarm) && (is_long_after(alarm, series.newest) || is_long_after(series.newest, alarm)));
}

std::int64_t interval_ms_of(const Series& series) {
  return Series::first_interval_ms << (2 * std::clamp<std::int64_t>(series.counts_told, 0, 8));
}

}  // namespace

bool has_counted_repeats(const Notice& notice) {
  return notice.is_alarm() && !notice.alarm.from_query && !alarm_row(notice.subject).quiet_field.empty();
}

bool is_door_alarm(const Notice& notice) {
  return has_counted_repeats(notice) && (notice.subject == forced_title || notice.subject == held_open_title);
}

bool Series::is_quiet(std::int64_t wall_ms) const {
  return std::abs(wall_ms - last_ms) >= (is_door_alarm(newest) ? door_quiet_ms : day_ms);
}

// Each interval is four times the last, so a day has room for four counts. A door that has become quiet owes its last.
std::optional<std::int64_t> Series::time_to_count(std::int64_t wall_ms) const {
  if (onsets <= told_onsets) return std::nullopt;
  if (is_door_alarm(newest) && is_quiet(wall_ms)) return 0;
  if (wall_ms - std::max(began_ms, resumed_ms) >= day_ms) return std::nullopt;
  return interval_ms_of(*this) - std::abs(wall_ms - told_ms);
}

bool Series::is_for_digest(std::int64_t wall_ms) const {
  const std::int64_t from_ms = began_ms + day_ms;
  const bool was_counted = onsets > told_onsets || (resumed_ms > began_ms && counts_told > 0);
  return was_counted && wall_ms >= from_ms && wall_ms - std::max(from_ms, last_ms) < day_ms;
}

std::int64_t Repeats::load(json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(series_prefix)) return 0;
  const std::string key(record.key());
  by_key_.erase(key);
  const Object told = Object::parse(reader, record.value());
  Series series;
  visit_series(series, [&](std::string_view name, std::int64_t& number) { number = told.count(name); });
  auto newest = decode_notice(reader, std::string(told.value("newest").raw));
  if (!newest || !has_counted_repeats(*newest) || by_key_.size() >= series_max) return 0;
  series.newest = std::move(*newest);
  return by_key_.emplace(key, std::move(series)).first->second.id;
}

void Repeats::store(const std::string& key, const Series& series) {
  write_(key, document([&](Document& out) {
           out.put("v", 1);
           visit_series(series, [&](std::string_view name, std::int64_t number) { out.put(name, number); });
           out.put_json("newest", encode(series.newest));
         }));
}

const Series* Repeats::find(const Notice& alarm) const {
  const auto found = has_counted_repeats(alarm) ? by_key_.find(series_key(alarm)) : by_key_.end();
  return found == by_key_.end() ? nullptr : &found->second;
}

bool Repeats::continues(const Notice& alarm, std::int64_t wall_ms) const {
  const Series* const series = find(alarm);
  return series != nullptr && !is_apart_from(*series, alarm, wall_ms);
}

// The onsets join the running series, or begin one.
void Repeats::add(const Notice& alarm, Series onsets) {
  ASSERT(!alarm.is_urgent());  // A7
  const std::string key = series_key(alarm);
  if (by_key_.size() >= series_max && !by_key_.contains(key)) return;
  const Series* const before = find(alarm);
  const bool joins = before != nullptr && std::abs(onsets.last_ms - before->last_ms) < Series::day_ms;
  Series& series = by_key_[key];
  if (joins && is_apart_from(series, alarm, onsets.last_ms)) {
    series.resumed_ms = onsets.last_ms;
    series.told_ms = onsets.told_ms;
    series.told_onsets += onsets.told_onsets;
    series.counts_told = 0;
  }
  if (joins) {
    series.onsets += onsets.onsets;
    series.last_ms = onsets.last_ms;
  } else {
    series = std::move(onsets);
  }
  series.newest = alarm;
  store(key, series);
}

// What happened days ago, or may have been taken before a restore, must not delay the news of today's break-in.
void Repeats::note_alarm(const Notice& alarm, std::int64_t wall_ms) {
  if (!has_counted_repeats(alarm)) return;
  const bool is_past =
      wall_ms - alarm.since_ms >= Series::day_ms || alarm.alarm.arrival == AlarmFacts::Arrival::refilled;
  if (is_past && !continues(alarm, wall_ms)) return;
  const std::int64_t count = alarm.alarm.count;
  add(alarm, {.newest = {},
              .began_ms = wall_ms,
              .last_ms = wall_ms,
              .onsets = count,
              .told_ms = wall_ms,
              .told_onsets = count});
}

// If this begins a series, nobody has heard of it, so its count is due at once.
void Repeats::note_onset(const Notice& alarm, std::int64_t wall_ms) {
  if (has_counted_repeats(alarm)) add(alarm, {.newest = {}, .began_ms = wall_ms, .last_ms = wall_ms, .onsets = 1});
}

void Repeats::tell_now(const Notice& alarm, Telling telling) {
  const std::string key = series_key(alarm);
  if (!by_key_.contains(key)) note_onset(alarm, telling.wall_ms);
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  Series& series = found->second;
  series.newest = alarm;
  series.id = telling.id;
  series.told_onsets = series.onsets;
  store(key, series);
}

bool Repeats::is_night_news(const Notice& alarm, std::int64_t wall_ms) const {
  constexpr std::int64_t hour_ms = 3'600'000;
  const Series* const series = find(alarm);
  return series == nullptr || series->night_ms < 0 || std::abs(wall_ms - series->night_ms) >= hour_ms;
}

void Repeats::note_night_news(const Notice& alarm, std::int64_t wall_ms) {
  const auto found = by_key_.find(series_key(alarm));
  if (found == by_key_.end()) return;
  Series& series = found->second;
  series.night_ms = series.told_ms = wall_ms;
  series.told_onsets = series.onsets;
  store(found->first, series);
}

void Repeats::end(const Notice& alarm) {
  const std::string key = series_key(alarm);
  if (by_key_.erase(key) > 0) write_(key, std::nullopt);
}

// A count that is due takes along those of doors that have waited half their interval, so they share a message.
void Repeats::update(const Mutes& mutes, const std::function<std::int64_t()>& next_id, std::int64_t wall_ms) {
  const auto is_due_within = [&](const Series& series, std::int64_t time_ms) {
    const auto left_ms = series.time_to_count(wall_ms);
    return left_ms && *left_ms <= time_ms && !mutes.would_hide_next(series.newest, wall_ms);
  };
  const bool is_due = std::ranges::any_of(by_key_, [&](const auto& entry) { return is_due_within(entry.second, 0); });
  for (auto& [key, series] : by_key_) {
    if (!is_due || !is_due_within(series, is_door_alarm(series.newest) ? interval_ms_of(series) / 2 : 0)) continue;
    series.id = next_id();
    series.told_ms = wall_ms;
    series.told_onsets = series.onsets;
    ++series.counts_told;
    store(key, series);
  }
  std::erase_if(by_key_, [&](const auto& entry) {
    const bool is_over = std::abs(wall_ms - entry.second.last_ms) > 2 * Series::day_ms;
    if (is_over) write_(entry.first, std::nullopt);
    return is_over;
  });
}

}  // namespace edgelog::ops::watch
