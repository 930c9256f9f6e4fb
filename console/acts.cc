#include "console/acts.h"

#include <fmt/core.h>

#include "common/fleet/alarm_kinds.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "console/mutes.h"
#include "ops/adapters/zones.h"
#include "ops/devices/flags.h"
#include "ops/devices/rule_changes.h"
#include "ops/kafka/readings.h"
#include "ops/model/format.h"

namespace edgelog::ops::console {
namespace {

constexpr std::size_t note_characters_max = 200, name_characters_max = 64, act_key_bytes_max = 2048;

// People type these texts, and others read them in mails, chats and terminals.
Result<std::string> line_of(const Object& form, std::string_view name, std::size_t characters_max) {
  const json::Value value = form.value(name);
  const std::string line(text::trim(value.text));
  const auto characters = std::ranges::count_if(line, [](unsigned char c) { return (c & 0xc0) != 0x80; });
  const bool is_plain = std::ranges::none_of(line, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (value.raw.empty() ||
      (value.kind == json::Kind::string && is_plain && std::cmp_less_equal(characters, characters_max)))
    return line;
  return Error{Code::invalid, fmt::format("{}: expected one line of at most {} characters.", name, characters_max)};
}

// An alarm may end while somebody types a note or a reason, so with `typed` it is also sought in the history.
Result<const Notice*> alarm_of(Visit& visit, const Object& form, bool typed) {
  const std::string id = form.text("id");
  const auto is_it = [&id](const auto& one) { return one->is_alarm() && one->cause == id && !one->site.empty(); };
  for (const Notices* notices : {&visit.snapshot.alarms, &visit.snapshot.notices}) {
    const auto found = std::ranges::find_if(*notices, is_it);
    if (found == notices->end() || (!(*found)->open && !typed)) continue;
    visit.entry.site = (*found)->site;
    return found->get();
  }
  return Error{Code::not_found, "This is not among the open alarms. It may have ended."};
}

Result<DeviceRow> device_of(Visit& visit, const Object& form) {
  const DeviceQuery query{{}, "", 1, form.text("key", act_key_bytes_max), visit.view(), &visit.snapshot.alarms};
  if (query.key.empty()) return Error{Code::invalid, "key: expected SITE/DEVICE."};
  auto page = TAKE(visit.console.devices.page(visit.snapshot.sites, query, 0));
  if (!page.problem.empty()) return Error{Code::io, page.problem};
  if (page.rows.empty()) return Error{Code::not_found, fmt::format("\"{}\" is not among the devices.", query.key)};
  visit.entry.site = page.rows[0].site;
  return std::move(page.rows[0]);
}

// Whoever sees only some of a site's agents must not silence the others.
Status check_whole_site(const Visit& visit, const std::string& site) {
  if (visit.is_viewer() ? visit.view()->whole_sites.contains(site)
                        : find_named(visit.snapshot.buildings, site) != nullptr)
    return Ok{};
  return Error{Code::not_found, fmt::format("\"{}\" is not among the sites that you look after.", site)};
}

Status aim_at_device_alarm(Visit& visit, const Object& form, Mute& mute) {
  const auto row = TAKE(device_of(visit, form));
  mute.site = row.site;
  mute.alarm = form.text("alarm", 1024);
  const auto is_it = [&](const DetectorRow& one) { return one.detector.title == mute.alarm; };
  const bool known = std::ranges::any_of(row.detectors, is_it) || mute.alarm == forced_title ||
                     mute.alarm == held_open_title ||
                     std::ranges::count(row.alarms, mute.alarm, &DeviceAlarm::title) > 0;
  if (!known || mute.alarm.empty())
    return Error{Code::invalid, "alarm: expected the title of one of this device's alarms."};
  std::set<std::int64_t> others;
  for (const std::string& key : row.keys) others.insert({alarm_key_hash(key), alarm_key_hash(detector_key(key))});
  mute.keys = {alarm_key_hash(row.key())};
  std::ranges::remove_copy(others, std::back_inserter(mute.keys), alarm_key_hash(row.key()));
  return Ok{};
}

// The form names an open alarm, one kind of alarm of a device, or a site.
Status aim_mute(Visit& visit, const Object& form, Mute& mute) {
  if (!form.value("key").raw.empty()) return aim_at_device_alarm(visit, form, mute);
  if (form.value("id").raw.empty()) {
    mute.site = form.text("site");
    mute.alarms = true;
    return Ok{};
  }
  const auto alarm = TAKE(alarm_of(visit, form, true));
  mute.site = alarm->site;
  mute.alarm = alarm->subject;
  mute.keys = {alarm->alarm.source_hash()};
  return Ok{};
}

std::string muted_thing(const Mute& mute) {
  return mute.of_site() ? "all alarms but duress and forced doors" : mute.alarm + " of one device";
}

Result<DeviceRule> rule_of_form(const Object& form) {
  using Test = DeviceRule::Test;
  const std::string test = form.text("test");
  const std::int64_t for_ms = form.value("for_ms").raw.empty() ? 0 : form.count("for_ms");
  const bool is_limit = test == "above" || test == "below";
  if (is_limit && !is_number({json::Kind::string, form.value("limit").text, form.value("limit").text}))
    return Error{Code::invalid, "limit: expected a number, such as -15 or 2.5."};
  if (is_limit)
    return DeviceRule{"",
                      form.text("field"),
                      test == "above" ? Test::above : Test::below,
                      std::string(form.value("limit").text),
                      {},
                      for_ms};
  if (test == "open") {
    if (for_ms < 1000) return Error{Code::invalid, "for_ms: expected at least a second."};
    return DeviceRule{.field = DeviceRule::open_field, .for_ms = for_ms};
  }
  if (test != "entry") return Error{Code::invalid, "test: expected above, below, open or entry."};
  DeviceRule rule{
      .field = DeviceRule::entry_field, .test = Test::entry, .limit = form.text("hours"), .zone = form.text("zone")};
  if (!Hours::parse(rule.limit))
    return Error{Code::invalid, "hours: expected two different times, such as 22:00-06:00."};
  if (!rule.zone.empty() && !minutes_in_zone(rule.zone))
    return Error{Code::invalid, "zone: expected a time zone, such as Europe/Amsterdam."};
  return rule;
}

// A viewer's readings come only from its topics.
Status check_measures(Visit& visit, DeviceRow& row, const DeviceRule& rule) {
  TRY(visit.with_cluster(
      "", [&](Cluster& log) { return fetch_readings(log, {&row, 1}, io::boottime_now() + seconds(5)); }));
  const auto reading = std::ranges::find_if(row.readings, [&](const Reading& one) {
    return rule.is_for_doors() ? rule.can_follow(one.as_field())
                               : one.name == rule.field && one.kind == json::Kind::number;
  });
  if (reading == row.readings.end())
    return Error{Code::invalid, rule.is_for_doors()
                                    ? "This device's latest values in your topics are not those of such a door."
                                    : "field: expected a number among this device's latest values in your topics."};
  visit.entry.topic = reading->topic;
  visit.entry.fields = rule.field;
  return Ok{};
}

Status check_zone(const Visit& visit, const DeviceRule& rule) {
  const auto is_zone = [](const std::string& zone) { return static_cast<bool>(minutes_in_zone(zone)); };
  if (sites_without_zone(rule, {}, visit.snapshot.buildings, is_zone).empty()) return Ok{};
  return Error{Code::invalid, "zone: expected a time zone, such as Europe/Amsterdam, since this site has none."};
}

Result<DeviceRule> limit_with_id(const Visit& visit, const DeviceRow& row, const std::string& id) {
  for (const DeviceRule& rule : visit.limits_of(row))
    if (rule_key(rule) == id) return rule;
  return Error{Code::not_found, "This is not among the limits that caretakers have set for this device."};
}

// "lobby" is the room that the site's other devices call "Lobby".
std::string usual_spelling(const Visit& visit, const DeviceRow& row, std::string room) {
  const std::string lowered = text::lower_case(room);
  visit.console.devices.read([&](const Registry& all) {
    for (const auto& [device, given] : all.names().of_site(row.site))
      if (device != row.device.name && text::lower_case(given.room) == lowered) room = given.room;
  });
  return room;
}

void remove_mutes_of(const Visit& visit, const DeviceRow& row, const DeviceRule& gone,
                     std::span<const DeviceRule> added, Act& act) {
  visit.console.devices.read([&](const Registry& all) {
    for (const Mute& mute : outdated_mutes(mutes_of(visit.snapshot, row), all, {&gone, 1}, added))
      if (mute.caretaker) act.then_removed.emplace_back(alerts_topic, mute_key(mute));
  });
}

}  // namespace

Result<Act> plan_acknowledgement(Visit& visit, const Object& form) {
  const auto note = TAKE(line_of(form, "note", note_characters_max));
  const auto found = TAKE(alarm_of(visit, form, !note.empty()));
  const Notice& alarm = *found;
  const bool takes = form.is_true("take");
  if (alarm.open && alarm.is_still_on() && !takes)
    return Error{Code::locked, "This alarm is still on. It ends when its device or query says that it is over."};
  const bool watched = !visit.snapshot.watch.misses_alarms(visit.snapshot.at_ms);
  const Acknowledgement acknowledgement{visit.visitor.name, note, true, takes};
  const char* done = "Acknowledged. The alarm ends in a moment.";
  if (takes && alarm.alarm.ends_itself) done = "The others will see that you are on it.";
  if (!alarm.open) done = "The alarm has ended meanwhile. Your note is kept with it.";
  return Act{alerts_topic, acknowledgement_key(alarm.cause, acknowledgement), encode(acknowledgement),
             fmt::format("{}{}, alarm {}", takes ? "took " : "", alarm.subject, alarm.cause),
             watched ? done : "Your acknowledgement is stored, but takes effect only when alarms are watched again."};
}

Result<Act> plan_mute(Visit& visit, const Object& form) {
  constexpr std::int64_t minute_ms = 60'000, day_ms = 86'400'000, site_mutes_max = 100;
  const std::int64_t for_ms = form.count("for_ms");
  if (for_ms < minute_ms || for_ms > day_ms) return Error{Code::invalid, "for_ms: expected a minute to a day."};
  const auto why = TAKE(line_of(form, "why", note_characters_max));
  if (why.empty()) return Error{Code::invalid, "why: expected a reason, which the operators see."};
  Mute mute{"", why, visit.visitor.name, io::wall_now().value() + for_ms};
  mute.caretaker = true;
  TRY(aim_mute(visit, form, mute));
  TRY(check_whole_site(visit, mute.site));
  if (std::ranges::count(visit.snapshot.mutes, mute.site, &Mute::site) >= site_mutes_max)
    return Error{Code::invalid, "This site has too many mutes. End some, or mute the whole site."};
  visit.entry.site = mute.site;
  const std::string what = fmt::format("{} for {}", muted_thing(mute), duration_text(for_ms));
  return Act{alerts_topic, mute_key(mute), encode(mute), what,
             fmt::format("Muted {} for {}.", mute.of_site() ? muted_thing(mute) : mute.alarm, duration_text(for_ms))};
}

Result<Act> plan_unmute(Visit& visit, const Object& form) {
  const std::string id = form.text("id", act_key_bytes_max);
  const auto mute = std::ranges::find(visit.snapshot.mutes, id, mute_key);
  if (mute == visit.snapshot.mutes.end())
    return Error{Code::not_found, "This is not among the mutes. It may have ended."};
  if (!mute->caretaker) return Error{Code::locked, "An operator has set this mute, and only an operator can end it."};
  visit.entry.site = mute->site;
  return Act{alerts_topic, id, std::nullopt, muted_thing(*mute), "The mute has ended."};
}

// The trail holds no device's name, since it may be a person's.
Result<Act> plan_name(Visit& visit, const Object& form) {
  const auto name = TAKE(line_of(form, "name", name_characters_max));
  const auto room = TAKE(line_of(form, "room", name_characters_max));
  const auto row = TAKE(device_of(visit, form));
  const std::string key = std::string(name_prefix) + row.key();
  if (name.empty() && room.empty())
    return Act{devices_topic, key, std::nullopt, "removed a name and room", "Removed the name and the room."};
  const DeviceName given{name, usual_spelling(visit, row, room)};
  return Act{devices_topic, key, name_row(row.site, given, visit.visitor.name), "set a name and room", "Saved."};
}

Result<Act> plan_limit(Visit& visit, const Object& form) {
  auto wanted = TAKE(rule_of_form(form));
  auto row = TAKE(device_of(visit, form));
  DeviceRule& rule = wanted;
  rule.devices = row.key();
  rule.by = visit.visitor.name;
  rule.site = row.site;
  const Scope* scope = visit.visitor.scope();
  rule.topics =
      scope ? std::vector<std::string>(scope->topics.begin(), scope->topics.end()) : std::vector<std::string>{"*"};
  TRY(check_measures(visit, row, rule));
  TRY(check(rule));
  TRY(check_zone(visit, rule));
  Result<RuleChanges> changes = RuleChanges{};
  visit.console.devices.read(
      [&](const Registry& all) { changes = plan_rules(all.detectors().rules, {&rule, 1}, Saving::add); });
  if (!changes) return Error{Code::invalid, "This site has too many limits. Remove one first."};
  const RuleChanges::Record& saved = changes->records.back();
  const bool is_broken = std::ranges::any_of(row.readings, [&](const Reading& one) { return is_beyond(rule, one); });
  Act act{devices_topic, saved.key, saved.value, "set the limit " + rule.condition(),
          is_broken ? "Saved. The latest value is already beyond this limit." : "Saved."};
  const std::string replaces = form.text("replaces", act_key_bytes_max);
  if (replaces.empty() || replaces == saved.key) return act;
  // This change was stored before, and its answer was lost.
  if (!limit_with_id(visit, row, replaces) && limit_with_id(visit, row, saved.key)) return act;
  const auto old = TAKE(limit_with_id(visit, row, replaces));
  act.detail += " instead of " + old.condition();
  act.then_removed.emplace_back(devices_topic, replaces);
  remove_mutes_of(visit, row, old, {&rule, 1}, act);
  return act;
}

Result<Act> plan_unlimit(Visit& visit, const Object& form) {
  const auto row = TAKE(device_of(visit, form));
  const auto rule = TAKE(limit_with_id(visit, row, form.text("id", act_key_bytes_max)));
  Act act{devices_topic, rule_key(rule), std::nullopt, "removed the limit " + rule.condition(), "Removed the limit."};
  remove_mutes_of(visit, row, rule, {}, act);
  return act;
}

}  // namespace edgelog::ops::console
