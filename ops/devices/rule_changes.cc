#include "ops/devices/rule_changes.h"

#include <fmt/core.h>

#include <set>

#include "common/fleet/alarm_kinds.h"
#include "ops/devices/detectors.h"
#include "ops/devices/flags.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

bool has_same_figures(const DeviceRule& one, const DeviceRule& other) {
  const auto number = [](const DeviceRule& rule) { return number_of({json::Kind::string, rule.limit, rule.limit}); };
  const bool same_limit = one.limit == other.limit || (number(one) && number(one) == number(other));
  return same_limit && one.for_ms == other.for_ms && one.words == other.words;
}

Error which_to_replace(const DeviceRule& rule, const std::vector<DeviceRule>& alike) {
  std::vector<std::string> conditions;
  conditions.reserve(alike.size());
  for (const DeviceRule& one : alike) conditions.push_back(one.condition());
  return {Code::invalid, fmt::format("{} has several such rules: {}; use --remove with the old figures, and --add with "
                                     "the new ones",
                                     rule.devices, joined(conditions))};
}

// Returns the rule as it is to be stored.
Result<DeviceRule> place_among(DeviceRule rule, const std::vector<DeviceRule>& alike, Saving saving,
                               RuleChanges& changes) {
  const auto same = std::ranges::find_if(alike, [&](const DeviceRule& old) { return has_same_figures(old, rule); });
  if (same != alike.end()) {
    rule.further = same->further;
    rule.limit = same->limit;
    return rule;
  }
  // Two people who add a rule at the same moment do not see each other's, so an added rule always has its own key.
  rule.further = saving == Saving::add;
  if (rule.further || alike.empty()) return rule;
  if (alike.size() > 1) return which_to_replace(rule, alike);
  if (alike[0].further) changes.records.push_back({rule_key(alike[0]), std::nullopt});
  changes.replaced.push_back(alike[0]);
  return rule;
}

Status plan_rule(const Rules& known, const DeviceRule& wanted, Saving saving, RuleChanges& changes) {
  std::vector<DeviceRule> alike;
  for (const auto& [key, entry] : known.all()) {
    if (is_same_kind(entry.rule, wanted)) alike.push_back(entry.rule);
    if (!is_opposed(entry.rule, wanted)) continue;
    changes.records.push_back({key, std::nullopt});
    changes.replaced.push_back(entry.rule);
  }
  const auto rule = TAKE(place_among(wanted, alike, saving, changes));
  if (!known.has_room_for(rule))
    return Error{Code::full, fmt::format("there may be {} rules, {} of them with a pattern; --remove makes room",
                                         count_text(Rules::rules_max), count_text(Rules::patterns_max))};
  changes.records.push_back({rule_key(rule), encode(rule)});
  return Ok{};
}

// Empty if a star stands in the site's name.
std::string site_named_by(const DeviceRule& rule, const std::vector<Building>& buildings) {
  const std::string_view start = std::string_view(rule.devices).substr(0, rule.devices.find('*'));
  for (std::size_t end = start.rfind('/'); end != std::string_view::npos && end > 0; end = start.rfind('/', end - 1))
    if (find_named(buildings, start.substr(0, end)) || end == start.find('/')) return std::string(start.substr(0, end));
  return "";
}

// A mute has only the hashes of its device's keys.
std::vector<std::string> keys_muted_by(const Mute& mute, const Registry& registry) {
  std::vector<std::string> keys;
  const auto site = registry.sites().find(mute.site);
  if (mute.of_site() || site == registry.sites().end()) return keys;
  const auto has = [&mute](std::string_view key) { return std::ranges::count(mute.keys, alarm_key_hash(key)) > 0; };
  for (const Device& device : site->second.devices)
    if (std::string key = mute.site + '/' + device.name; has(key) || has(detector_key(key)))
      keys.push_back(std::move(key));
  return keys;
}

}  // namespace

// A rule with --alarm shares its title with alarms that need no rule, so their mute stays.
std::vector<Mute> outdated_mutes(std::span<const Mute> mutes, const Registry& registry,
                                 std::span<const DeviceRule> gone, std::span<const DeviceRule> added) {
  std::set<std::string> gone_keys;
  for (const DeviceRule& rule : gone) gone_keys.insert(rule_key(rule));
  std::vector<Mute> outdated;
  for (const Mute& mute : mutes) {
    const std::vector<std::string> keys = keys_muted_by(mute, registry);
    const auto is_muted = [&](const DeviceRule& rule) {
      return !find_alarm_kind(rule.alarm) && mute.has_title(rule.title()) &&
             std::ranges::any_of(keys, [&](const std::string& key) { return rule.covers(key); });
    };
    const auto stays = [&](const auto& entry) {
      return !gone_keys.contains(entry.first) && is_muted(entry.second.rule);
    };
    if (std::ranges::any_of(gone, is_muted) && std::ranges::none_of(added, is_muted) &&
        std::ranges::none_of(registry.detectors().rules.all(), stays))
      outdated.push_back(mute);
  }
  return outdated;
}

bool is_opposed(const DeviceRule& old, const DeviceRule& rule) {
  return old.site == rule.site && old.devices == rule.devices && old.field == rule.field && !old.alarm.empty() &&
         !rule.alarm.empty() && (old.alarm == DeviceRule::no_alarm) != (rule.alarm == DeviceRule::no_alarm);
}

bool is_same_kind(const DeviceRule& one, const DeviceRule& other) {
  return one.devices == other.devices && one.site == other.site && one.field == other.field && one.test == other.test &&
         one.alarm == other.alarm;
}

Result<RuleChanges> plan_rules(const Rules& known, std::span<const DeviceRule> rules, Saving saving) {
  RuleChanges changes;
  for (const DeviceRule& rule : rules) TRY(plan_rule(known, rule, saving, changes));
  return changes;
}

std::vector<std::string> sites_without_zone(const DeviceRule& rule, const Registry& registry,
                                            const std::vector<Building>& buildings,
                                            const std::function<bool(const std::string& zone)>& is_zone) {
  std::vector<std::string> sites;
  if (rule.test != DeviceRule::Test::entry || is_zone(rule.zone)) return sites;
  for (const auto& site : registry.sites()) {
    const auto is_covered = [&](const Device& key) { return rule.covers(site.first + '/' + key.name); };
    if (std::ranges::any_of(site.second.devices, is_covered)) sites.push_back(site.first);
  }
  if (std::string named = site_named_by(rule, buildings); sites.empty() && !named.empty())
    sites.push_back(std::move(named));
  std::erase_if(sites, [&](const std::string& name) {
    const Building* const site = find_named(buildings, name);
    return site != nullptr && site->labels && is_zone(zone_of(*site->labels));
  });
  return sites;
}

}  // namespace edgelog::ops
