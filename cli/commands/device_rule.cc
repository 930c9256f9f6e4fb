// edgelog device set with --field: the alarms and limits that `edgelog watch` evaluates.
#include <fmt/core.h>

#include <set>

#include "cli/commands/call.h"
#include "cli/commands/consent.h"
#include "cli/commands/device.h"
#include "cli/commands/pipeline.h"
#include "cli/fleet/signer.h"
#include "cli/pipeline/rule_request.h"
#include "common/fleet/alarm_kinds.h"
#include "common/text/personal.h"
#include "ops/adapters/zones.h"
#include "ops/devices/flags.h"
#include "ops/devices/rule_changes.h"
#include "ops/kafka/readings.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

std::string devices_of_call(const Call& call) { return applying::pattern_of_devices(call.words[0]); }

bool is_known_zone(const std::string& zone) { return static_cast<bool>(minutes_in_zone(zone)); }

Result<std::vector<DeviceRule>> rules_of_call(const Call& call) {
  const auto word = [&](const char* flag) { return call.has(flag) ? std::optional(call.text(flag)) : std::nullopt; };
  return applying::rules_of({.devices = call.words[0],
                             .by = author_name(),
                             .field = word("field"),
                             .alarm = word("alarm"),
                             .above = word("above"),
                             .below = word("below"),
                             .time = word("for"),
                             .when = call.texts("when"),
                             .open_for = word("open-for"),
                             .entry_between = word("entry-between"),
                             .zone = word("zone")});
}

std::string_view plain_field(const DeviceRule& rule) {
  return std::string_view(rule.field).substr(rule.field.rfind('/') + 1);
}

// With --alarm none, these stand for the values of `event` too, so the latest values need not have them.
bool quiets_events(const DeviceRule& rule) {
  return rule.alarm == DeviceRule::no_alarm && std::ranges::count(alarm_events, plain_field(rule)) > 0;
}

struct RuleReach {
  std::int64_t devices = 0, examined = 0, with_field = 0, alarming = 0;
  std::set<std::string> other_fields;
  std::vector<std::string> limited;  // the devices whose latest values a limit would judge
};

bool is_limit(const DeviceRule& rule) {
  return rule.test == DeviceRule::Test::above || rule.test == DeviceRule::Test::below;
}

bool has_own_limit(const Rules& known, const DeviceRule& rule, const Reading& reading) {
  return std::ranges::any_of(known.matching(reading.key, reading.topic), [&](const Rules::Entry* entry) {
    const DeviceRule& own = entry->rule;
    return !own.of_caretaker() && own.test == rule.test && own.field_in(reading.key) == reading.field &&
           own.devices.starts_with(rule.devices + '/') && !own.devices.contains('*');
  });
}

void add_limited(const Rules& known, const DeviceRule& rule, const DeviceRow& row, RuleReach& reach) {
  const auto is_judged = [&](const Reading& one) {
    return rule.covers(one.key) && rule.field_in(one.key) == one.field && !has_own_limit(known, rule, one);
  };
  if (is_limit(rule) && std::ranges::any_of(row.readings, is_judged)) reach.limited.push_back(row.key());
}

// The latest values of the first devices tell whether the field is spelt right.
Result<RuleReach> reach_of(Call& call, const Registry& registry, const std::vector<DeviceRule>& rules) {
  constexpr std::int64_t examined_max = 2000;
  constexpr std::size_t fields_max = 20;
  RuleReach reach;
  std::vector<DeviceRow> rows;
  const auto listing = list(registry, {}, {});
  for (const DeviceListing::Entry& entry : listing->entries) {
    const auto is_covered = [&](const Device* key) { return rules[0].covers(entry.site->first + '/' + key->name); };
    if (std::ranges::none_of(entry.keys, is_covered)) continue;
    if (++reach.devices <= examined_max) rows.push_back(row_of(registry, {}, entry));
  }
  TRY(fetch_readings(call.cluster(), rows));
  for (const DeviceRow& row : rows) {
    add_limited(registry.detectors().rules, rules[0], row, reach);
    bool has_field = false, alarming = false;
    for (const Reading& reading : row.readings) {
      if (reach.other_fields.size() < fields_max) reach.other_fields.insert(reading.field);
      if (!rules[0].covers(reading.key)) continue;
      has_field = has_field || (rules[0].is_for_doors() && rules[0].can_follow(reading.as_field()));
      // The latest values do not open lists and deep objects.
      const std::string_view field = rules[0].field_in(reading.key);
      has_field = has_field || (reading.kind == json::Kind::nested && field.starts_with(reading.field + '.'));
      if (reading.field != field) continue;
      has_field = true;
      for (const DeviceRule& rule : rules)
        alarming =
            alarming || rule.evaluate({reading.kind, reading.text, reading.text}) == DeviceRule::RuleMatch::alarming;
    }
    reach.examined += row.readings.empty() ? 0 : 1;
    reach.with_field += has_field ? 1 : 0;
    reach.alarming += alarming && rules[0].alarm != DeviceRule::no_alarm ? 1 : 0;
  }
  return reach;
}

// The trail names no device or person. It has the sites that the rule matches now, and the pattern of those to come.
void note_in_trail(Call& call, std::string_view verb, DeviceRule rule, const Registry& registry) {
  if (text::is_personal_name(rule.field) && !rule.words.empty()) rule.words = {"(left out)"};
  call.concerned += fmt::format("{}{} the rule {}{}", call.concerned.empty() ? "" : "; ", verb, rule.condition(),
                                find_alarm_kind(rule.alarm) ? " as " + rule.title() : "");
  call.concerned_sites.clear();
  for (const auto& site : registry.sites()) {
    const auto is_covered = [&](const Device& key) { return rule.covers(site.first + '/' + key.name); };
    if (std::ranges::any_of(site.second.devices, is_covered)) call.concerned_sites.push_back(site.first);
  }
  if (const std::size_t star = rule.devices.find('*'); star < rule.devices.find('/'))
    call.concerned_sites.push_back(rule.devices.substr(0, star + 1));
}

void tell_reach(const RuleReach& reach, const DeviceRule& rule) {
  if (reach.devices == 0)
    return tell(printable(fmt::format(
        "edgelog: warning: no device matches \"{}\" yet; the rule applies to those that appear later", rule.devices)));
  if (reach.with_field == 0 && reach.examined > 0 && !quiets_events(rule))
    return tell(printable(
        fmt::format("edgelog: warning: no matching device has the field \"{}\" among its latest values, which are {}",
                    rule.field, joined({reach.other_fields.begin(), reach.other_fields.end()}))));
  if (reach.alarming > 0)
    tell(fmt::format("The latest value of {} is alarming. {}", plural(reach.alarming, "device"),
                     is_limit(rule) ? "The limit is tried on it now, unless the device is silent."
                                    : "The rule applies from each device's next event."));
}

// Whoever names a thermometer hardly means the freezer whose key stands below it.
Status ask_about_other_devices(const Call& call, const DeviceRule& rule, std::vector<std::string> limited) {
  if (std::erase(limited, rule.devices) == 0 || limited.empty()) return Ok{};
  Consequences consequences;
  consequences.warn(fmt::format("A rule covers the keys below {}, so this limit would also judge {}:", rule.devices,
                                plural(std::ssize(limited), "other device")));
  consequences.list(limited);
  consequences.tell(
      "To spare them, first give each its own limit of this kind, or set this one on the device's page in the "
      "console.");
  TRY(consequences.agreed(call, rule.devices));
  return Ok{};
}

Status check_zones(const DeviceRule& rule, const Registry& registry, const Snapshot& snapshot) {
  const std::vector<std::string> without = sites_without_zone(rule, registry, snapshot.buildings, is_known_zone);
  if (without.empty()) return Ok{};
  return Error{
      Code::invalid,
      fmt::format("the hours need a time zone, and {}{} has none; give the site the label zone, or add --zone, "
                  "such as --zone Europe/Amsterdam",
                  without.front(),
                  without.size() > 1 ? fmt::format(", like {},", plural(std::ssize(without) - 1, "more site")) : "")};
}

// Figures choose among the rules of a field. Without --for, a limit is meant whatever its time.
bool is_chosen_by(const Call& call, const std::vector<DeviceRule>& named, const DeviceRule& rule) {
  if (rule.devices != devices_of_call(call)) return false;
  if (named.empty()) return rule.field == call.text("field", rule.field);
  return std::ranges::any_of(named, [&](DeviceRule one) {
    if (!call.has("for") && !one.is_open_too_long()) one.for_ms = rule.for_ms;
    return one.condition() == rule.condition() && (one.alarm.empty() || one.alarm == rule.alarm);
  });
}

// Without --field, all rules for these devices go. So do those of caretakers.
Status remove_rules(Call& call) {
  if (call.has("add")) return Error{Code::invalid, "expected either --add or --remove"};
  constexpr std::array figures{"alarm", "when", "above", "below", "for", "open-for", "entry-between"};
  const bool has_figures = std::ranges::any_of(figures, [&](const char* flag) { return call.has(flag); });
  const auto named = TAKE(has_figures ? rules_of_call(call) : std::vector<DeviceRule>{});
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  Registry registry;
  TRY(read_devices(call, call.words[0].substr(0, call.words[0].find_first_of("/*")), registry));
  TableWriter writer(call.cluster(), devices_topic);
  std::vector<std::string> removed;
  std::vector<DeviceRule> gone;
  for (const auto& [key, entry] : registry.detectors().rules.all()) {
    const DeviceRule& rule = entry.rule;
    if (!is_chosen_by(call, named, rule)) continue;
    writer.put(key, std::nullopt);
    removed.push_back(rule.condition());
    gone.push_back(rule);
    note_in_trail(call, "removed", rule, registry);
  }
  if (removed.empty())
    return Error{Code::not_found,
                 fmt::format("there is no such rule for \"{}\"; give the device or pattern as it was set, which "
                             "`edgelog device list --show detectors` shows",
                             call.words[0])};
  TRY(writer.flush());
  TRY(end_mutes(call, outdated_mutes(snapshot.mutes, registry, gone, {})));
  return call.done(fmt::format("Removed from {}: {}", devices_of_call(call), joined(removed)),
                   {{"rules", std::ssize(removed)}});
}

// Whether the watcher raises an alarm or a warning for such a field without a rule.
bool is_read_by_name(const DeviceRule& rule) {
  const std::string_view field = plain_field(rule), last = field.substr(field.rfind('.') + 1);
  constexpr std::string_view by_value[] = {"event", "action", "status", "type", "state", "value"};
  return quiets_events(rule) || may_name_an_alarm(field) || alarm_name_of(last).kind ||
         std::ranges::count(by_value, last) > 0;
}

bool has_detector_for(const DeviceRule& rule, const DetectorTable& table) {
  return std::ranges::any_of(table.by_key, [&](const auto& entry) {
    return rule.covers(entry.first) && std::ranges::count(entry.second, plain_field(rule), &Detector::field) > 0;
  });
}

// --alarm none overrides the operators' rules for more devices, and replaces an --alarm for the same ones.
Status check_none_takes_effect(const DeviceRule& none, const DetectorTable& table) {
  const Rules& known = table.rules;
  bool has_effect = plain_field(none) == "event" ? has_detector_for(none, table) : is_read_by_name(none);
  for (const auto& [key, entry] : known.all()) {
    const DeviceRule& other = entry.rule;
    if (plain_field(other) != plain_field(none) || other.alarm == DeviceRule::no_alarm) continue;
    const bool stays =
        other.devices == none.devices ? other.alarm.empty() || other.of_caretaker() : none.covers(other.devices);
    has_effect = has_effect || !stays;
    if (stays)
      tell(printable(
          fmt::format("The rule \"{}: {}\" still raises alarms; --remove ends it.", other.devices, other.condition())));
  }
  if (plain_field(none) == "duress") tell("An `event` of duress still raises its alarm.");
  if (plain_field(none) == "event")
    tell(
        "An `event` of forced, held_open, tamper or duress still raises its alarm; --field forced turns the first "
        "off.");
  if (has_effect || known.all().contains(rule_key(none))) return Ok{};
  return Error{
      Code::invalid,
      fmt::format(
          "--alarm none would change nothing for the field \"{}\"; expected forced, held_open, tamper, or a field "
          "that `edgelog device list --show detectors` shows. To exempt a device from a pattern's rule, set that rule "
          "first",
          none.field)};
}

Status write_rules(Call& call, const RuleChanges& changes) {
  TableWriter writer(call.cluster(), devices_topic);
  for (const auto& [key, value] : changes.records) writer.put(key, value);
  TRY(writer.flush());
  for (const DeviceRule& old : changes.replaced) tell(printable("This replaces: " + old.condition()));
  return Ok{};
}

}  // namespace

Status end_mutes(Call& call, const std::vector<Mute>& outdated) {
  if (outdated.empty()) return Ok{};
  TableWriter writer(call.cluster(), alerts_topic);
  for (const Mute& mute : outdated) writer.put(mute_key(mute), std::nullopt);
  if (const Status written = writer.flush(); !written)
    return Error{written.error().code,
                 "the old rule is gone, but its mutes need `edgelog alert unmute`: " + written.error().what};
  tell(fmt::format("This ends {} of the old rule.", plural(std::ssize(outdated), "mute")));
  return Ok{};
}

Status set_device_rule(Call& call) {
  if (call.has("remove")) return remove_rules(call);
  const auto rules = TAKE(rules_of_call(call));
  const DeviceRule& first = rules.front();
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  Registry registry;
  TRY(read_devices(call, first.devices.substr(0, first.devices.find_first_of("/*")), registry));
  if (first.alarm == DeviceRule::no_alarm) TRY(check_none_takes_effect(first, registry.detectors()));
  TRY(check_zones(rules.back(), registry, snapshot));
  const auto changes =
      TAKE(plan_rules(registry.detectors().rules, rules, call.has("add") ? Saving::add : Saving::replace));
  const auto reach = reach_of(call, registry, rules);
  if (reach && changes.replaced.empty()) TRY(ask_about_other_devices(call, first, reach->limited));
  for (const DeviceRule& rule : rules) note_in_trail(call, "set", rule, registry);
  TRY(write_rules(call, changes));
  TRY(end_mutes(call, outdated_mutes(snapshot.mutes, registry, changes.replaced, rules)));
  if (reach)
    tell_reach(*reach, first);
  else
    tell("edgelog: warning: the field was not checked against the latest values: " + reach.error().what);
  if (snapshot.watch.paused) return Error{Code::io, fmt::format("the rule is stored, but {}", paused_watch_text)};
  if (snapshot.watch.stopped(snapshot.at_ms))
    return Error{Code::io, "the rule is stored, but raises nothing until `edgelog watch` runs again"};
  const std::string what = find_alarm_kind(first.alarm) ? fmt::format("the alarm \"{}\"", first.title()) : "an alarm";
  const std::string conditions = first.condition() + (rules.size() > 1 ? " or " + rules.back().condition() : "");
  std::string sentence =
      first.alarm == DeviceRule::no_alarm
          ? fmt::format("{}: {}", first.devices, conditions)
          : fmt::format("{} raises {}{} {}", first.devices, what, first.is_for_doors() ? ":" : " when", conditions);
  if (reach && reach->devices > 0) sentence += fmt::format(". It matches {} now.", plural(reach->devices, "device"));
  return call.done(sentence, {{"devices", reach ? reach->devices : unknown}});
}

}  // namespace edgelog::ops::cli
