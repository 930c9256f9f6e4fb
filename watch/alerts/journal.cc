#include "watch/alerts/journal.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/base/hash.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::string_view sent_prefix = "sent/";

std::string history_key(std::string_view prefix, std::int64_t ended_ms) {
  return fmt::format("{}{}{:015}", past_prefix, prefix, std::max<std::int64_t>(0, ended_ms));
}

// What has ended and waits for a dead destination must not fill the journal, or the others would hear of nothing new.
// Returns the id up to which ended notices must go for that reason, or 0.
std::int64_t newest_surplus_id(const Journal::ByKey& notices) {
  constexpr std::size_t ended_max = Journal::notices_max / 4;
  if (notices.size() <= ended_max) return 0;
  std::vector<std::int64_t> ids;
  for (const auto& [key, notice] : notices)
    if (!notice.open && notice.id > 0) ids.push_back(notice.id);
  if (ids.size() <= ended_max) return 0;
  const auto oldest_kept = ids.end() - std::ptrdiff_t{ended_max};
  std::nth_element(ids.begin(), oldest_kept, ids.end());
  return *oldest_kept - 1;  // the faults of one message share an id
}

// Borrowed labels describe another building than the one after whose name this destination asks.
Notice shown_to(const Audience& audience, Notice notice) {
  if (notice.alarm.borrowed_labels && !audience.labels.empty() && audience.covers(notice.site, {}))
    notice.labels.clear();
  return notice;
}

// Whether it is another destination than the paused one, and their labels do not exclude each other.
bool may_stand_in(const Audience& audience, const std::string& pause_cause) {
  const auto has = [&](const std::string& part) { return pause_cause.find(part) != std::string::npos; };
  return !pause_cause.starts_with(audience.id + ';') && std::ranges::all_of(audience.labels, [&](const auto& label) {
    const std::string start = fmt::format(";{}=", label.first);
    return !has(start) ||
           std::ranges::any_of(label.second, [&](const std::string& value) { return has(start + value + ';'); });
  });
}

// The list for what has happened to a notice since the change `sent`; null: nothing that this audience hears.
std::vector<Notice>* list_in(News& news, const Notice& notice, const Audience& audience, std::int64_t sent) {
  if (notice.id > sent) return notice.open ? &news.opened : notice.opened_id > sent ? &news.missed : &news.resolved;
  if (!audience.reminders || !notice.open || notice.id == 0) return nullptr;
  return notice.alarm.taken_id > sent ? &news.taken : notice.alarm.reminder_id > sent ? &news.reminded : nullptr;
}

bool is_in_part(const Notice& notice, Part part) { return part == Part::all || part_of(notice) == part; }

std::int64_t last_change_of(const Notice& notice) {
  return std::max({notice.id, notice.alarm.taken_id, notice.alarm.reminder_id});
}

}  // namespace

// What a refill brings that is long over asks for nothing, and shares one message.
Part part_of(const Notice& notice) {
  const bool is_past =
      notice.alarm.arrival == AlarmFacts::Arrival::refilled && !notice.open && notice.id == notice.opened_id;
  return notice.is_urgent() && !is_past ? Part::dangers : Part::others;
}

bool Audience::covers(const std::string& site, const fleet::Labels& its_labels) const {
  return std::ranges::all_of(labels, [&](const auto& wanted) {
    const auto found = its_labels.find(wanted.first);
    const std::string* value = found != its_labels.end() ? &found->second : wanted.first == "site" ? &site : nullptr;
    return value != nullptr && !site.empty() && std::ranges::count(wanted.second, *value) > 0;
  });
}

std::string Audience::pause_cause() const {
  std::string cause = id + ';';
  for (const auto& [name, values] : labels)
    for (const std::string& value : values) cause += fmt::format("{}={};", name, value);
  return cause;
}

bool Audience::wants(const Notice& notice) const {
  if (notice.kind == "paused") return true;  // It stands for every alarm.
  if (notice.kind == long_pause_kind) return may_stand_in(*this, notice.cause);
  if (notice.level() < level || notice.alert_class() < lowest_class) return false;
  if (people && notice.alert_class() == AlertClass::record) return false;
  if (notice.kind == "misplaced" || notice.kind == "register_lost") return labels.empty() || is_last_resort;
  if (!notice.alarm.stranger) return covers(notice.site, notice.labels);
  // If nobody serves the claimed site, the label `site` names the agent's recorded one. Either name may match.
  return labels.empty() || (is_last_resort && (covers(notice.site, notice.labels) || covers(notice.site, {})));
}

void Journal::load(const EventView& record) {
  const std::string key(record.key());
  if (sort_ == Sort::alarms) last_id_ = std::max(last_id_, repeats_.load(reader_, record));
  if (key.starts_with(sent_prefix)) {
    const Object told = Object::parse(reader_, record.value());
    const std::string name = key.substr(sent_prefix.size());
    cursors_.erase(name);
    if (!told.valid()) return;
    const auto id = [&](std::string_view field) { return std::max<std::int64_t>(0, told.count(field)); };
    const Cursor& own = cursors_[name] = {id("id"), id("introduced"), id("dangers_id"), id("others_id")};
    if (name.find('/') == std::string::npos || name.ends_with("/alarms"))
      last_id_ = std::max({last_id_, own.sent, own.introduced, own.dangers_sent, own.others_sent});
  } else if (key.starts_with(std::string(past_prefix).append(prefix()))) {
    history_.erase(key);
    last_ended_.erase(key);
    if (record.record.value) history_.insert(key);
    if (sort_ != Sort::alarms) return;
    if (auto ended = decode_notice(reader_, record.value())) keep_ended(key, std::move(*ended));
  } else if (key.starts_with(prefix())) {
    notices_.erase(key);
    auto notice = decode_notice(reader_, record.value());
    if (!notice || notice->is_alarm() != (sort_ == Sort::alarms) || notices_.size() >= notices_max) return;
    last_id_ = std::max(last_id_, last_change_of(*notice));
    notices_[key] = std::move(*notice);
  }
}

Notice* Journal::find(std::string_view key) {
  const auto found = notices_.find(key);
  return found == notices_.end() ? nullptr : &found->second;
}

void Journal::store(const std::string& key) { write_(key, encode(notices_.at(key))); }

void Journal::erase(const std::string& key) {
  write_(key, std::nullopt);
  notices_.erase(notices_.find(key));
}

void Journal::archive(const Notice& notice) {
  const std::uint64_t hash = fnv1a(notice.cause, fnv1a(notice.subject, fnv1a(notice.kind)));
  // A wrong clock must not take an alarm out of the history.
  const bool is_dated_back = notice.alarm.raised_ms - notice.ended_ms > 86'400'000;
  const std::string key =
      fmt::format("{}/{:016x}", history_key(prefix(), is_dated_back ? notice.alarm.raised_ms : notice.ended_ms), hash);
  history_.insert(key);
  write_(key, encode(notice));
  keep_ended(key, notice);
}

void Journal::keep_ended(const std::string& key, Notice notice) {
  constexpr std::size_t last_ended_max = 1000;
  if (!notice.is_alarm() || notice.open) return;
  if (notice.id > 0 && notice.is_in_air()) {
    std::string& newest = told_in_air_[{notice.alarm.source_hash(), notice.subject}];
    newest = std::max(newest, key);
  }
  last_ended_[key] = std::move(notice);
  if (last_ended_.size() > last_ended_max) last_ended_.erase(last_ended_.begin());
}

Notice* Journal::recall(std::string_view id) {
  for (const auto& [key, ended] : last_ended_)
    if (ended.cause == id) return &(notices_[std::string(alarm_prefix).append(id)] = ended);
  return nullptr;
}

std::string Journal::cursor_name(const Audience& audience) const {
  return sort_ == Sort::faults ? audience.id : audience.id + "/alarms";
}

Journal::Cursor Journal::cursor(const std::string& name) const {
  const auto found = cursors_.find(name);
  return found == cursors_.end() ? Cursor{} : found->second;
}

void Journal::set_cursor(const std::string& name, Cursor cursor) {
  cursors_[name] = cursor;
  const bool is_split = std::max(cursor.dangers_sent, cursor.others_sent) > cursor.sent;
  const std::string parts =
      is_split ? fmt::format(R"("dangers_id":{},"others_id":{},)", cursor.dangers_sent, cursor.others_sent) : "";
  write_(std::string(sent_prefix) + name,
         fmt::format(R"({{"v":1,{}"introduced":{},"id":{}}})", parts, cursor.introduced, cursor.sent));
}

void Journal::introduce(const Audience& audience) {
  if (!cursors_.contains(cursor_name(audience))) set_cursor(cursor_name(audience), {0, last_id_});
}

std::int64_t Journal::Cursor::sent_of(Part part) const {
  return part == Part::all ? sent : std::max(sent, part == Part::dangers ? dangers_sent : others_sent);
}

const Notice* Journal::open_alarm_of(const Series* series) const {
  const auto found = series ? notices_.find(std::string(alarm_prefix) + series->newest.cause) : notices_.end();
  return found != notices_.end() && found->second.open ? &found->second : nullptr;
}

// To people, the first alarm of a series stands for all. So it is not over while a later one is open.
void Journal::add_counted_kind(News& news, const Notice& alarm, const Audience& audience, Cursor told) const {
  std::vector<Notice>* const list = list_in(news, alarm, audience, told.sent);
  const bool is_introduction = list == &news.opened && alarm.id <= told.introduced;
  if (alarm.alarm.reach == AlarmFacts::Reach::programs && !is_introduction) return;
  const Series* const series = repeats_.find(alarm);
  if (list == &news.reminded && series) return;
  const Notice* const later = alarm.open || alarm.ended_by == "ack" ? nullptr : open_alarm_of(series);
  // A cover that is back in place asks for nothing.
  const bool is_tampering_over = !is_door_alarm(alarm) && alarm.ended_by != "ack";
  if (list == &news.resolved && (later || alarm.ended_by == "repeat" || is_tampering_over)) return;
  if (later && later->alarm.reach == AlarmFacts::Reach::programs)
    news.opened.push_back(shown_to(audience, *later));
  else
    list->push_back(shown_to(audience, alarm));
}

void Journal::add_counts(News& news, const Audience& audience, Cursor told) const {
  for (const auto& [key, series] : repeats_.all()) {
    if (series.id <= std::max(told.sent, told.introduced) || !audience.wants(series.newest)) continue;
    Series& copy = news.repeated.emplace_back(series);
    const Notice* const open = open_alarm_of(&series);
    copy.newest = shown_to(audience, series.newest);
    copy.newest.open = open != nullptr && open->alarm.off_ms < 0;
    copy.newest.alarm.door_open_ms = open ? open->alarm.door_open_ms : unknown;
    news.id = std::max(news.id, series.id);
  }
}

News Journal::news_for(const Audience& audience, Part part, std::int64_t on_their_way) const {
  News news;
  Cursor told = cursor(cursor_name(audience));
  told.sent = std::max(told.sent_of(part), on_their_way);
  if (told.sent >= last_id_) return news;
  for (const auto& [key, notice] : notices_) {
    std::vector<Notice>* const list = list_in(news, notice, audience, told.sent);
    if (!list || (!notice.open && notice.id <= told.introduced)) continue;
    if (!is_in_part(notice, part) || !audience.wants(notice)) continue;
    if (audience.people && has_counted_repeats(notice))
      add_counted_kind(news, notice, audience, told);
    else
      list->push_back(shown_to(audience, notice));
    news.id = std::max(news.id, last_change_of(notice));
  }
  if (audience.people && part != Part::dangers) add_counts(news, audience, told);
  return news;
}

std::vector<Notice> Journal::open_for(const Audience& audience, Part part) const {
  std::vector<Notice> open;
  for (const auto& [key, notice] : notices_)
    if (notice.open && notice.id > 0 && is_in_part(notice, part) && audience.wants(notice))
      open.push_back(shown_to(audience, notice));
  return open;
}

std::int64_t Journal::sent(const Audience& audience) const { return cursor(cursor_name(audience)).sent; }

// Version 0.7 reads only `sent`. It stays behind both parts, so a watcher of that version skips nothing.
void Journal::mark_sent(const Audience& audience, std::int64_t id, Part part) {
  Cursor told = cursor(cursor_name(audience));
  if (id <= told.sent_of(part)) return;
  if (part != Part::others) told.dangers_sent = std::max(told.dangers_sent, id);
  if (part != Part::dangers) told.others_sent = std::max(told.others_sent, id);
  told.sent = std::min(told.sent_of(Part::dangers), told.sent_of(Part::others));
  set_cursor(cursor_name(audience), told);
}

std::int64_t Journal::memo(const std::string& name) const { return cursor(name).sent; }

void Journal::set_memo(const std::string& name, std::int64_t number) {
  if (number != memo(name)) set_cursor(name, {number, 0});
}

void Journal::tidy(const std::vector<Audience>& audiences, std::int64_t wall_ms) {
  constexpr std::int64_t week_ms = 7 * 86'400'000LL;
  std::int64_t told_all = last_id_;
  for (const Audience& audience : audiences) told_all = std::min(told_all, sent(audience));
  const std::int64_t dropped_id = std::max({told_all, wall_ms - week_ms, newest_surplus_id(notices_)});
  std::erase_if(notices_, [&](const auto& entry) {
    const Notice& notice = entry.second;
    if (notice.open || notice.id == 0 || notice.id > dropped_id) return false;
    write_(entry.first, std::nullopt);
    return true;
  });
  const std::string oldest_kept = history_key(prefix(), wall_ms - history_ms);
  for (; !history_.empty() && (history_.size() > history_max || *history_.begin() < oldest_kept);
       history_.erase(history_.begin()))
    write_(*history_.begin(), std::nullopt);
  std::erase_if(told_in_air_,
                [this](const auto& entry) { return history_.empty() || entry.second < *history_.begin(); });
}

}  // namespace edgelog::ops::watch
