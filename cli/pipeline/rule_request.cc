#include "cli/pipeline/rule_request.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/config/quantity.h"
#include "common/fleet/alarm_kinds.h"
#include "common/text/strings.h"
#include "ops/adapters/zones.h"

namespace edgelog::ops::applying {
namespace {

Status check_is_only_for_doors(const RuleRequest& request) {
  const std::pair<const char*, bool> others[] = {
      {"field", request.field.has_value()}, {"alarm", request.alarm.has_value()}, {"when", !request.when.empty()},
      {"above", request.above.has_value()}, {"below", request.below.has_value()}, {"for", request.time.has_value()}};
  for (const auto& [flag, is_given] : others)
    if (is_given) return Error{Code::invalid, fmt::format("--open-for and --entry-between take no --{}", flag)};
  return Ok{};
}

Result<std::vector<DeviceRule>> door_rules_of(const RuleRequest& request) {
  TRY(check_is_only_for_doors(request));
  std::vector<DeviceRule> rules;
  if (request.open_for) {
    const auto time = config::parse_duration(*request.open_for);
    if (!time || *time < seconds(1) || *time > seconds(30 * 86'400))
      return Error{Code::invalid,
                   fmt::format("--open-for: expected 1s to 30d, such as 10m, got \"{}\"", *request.open_for)};
    rules.push_back({.devices = {}, .field = DeviceRule::open_field, .for_ms = to_millis(*time)});
  }
  if (request.zone && !minutes_in_zone(*request.zone))
    return Error{Code::invalid,
                 fmt::format("--zone: expected a time zone, such as Europe/Amsterdam, got \"{}\"", *request.zone)};
  if (request.entry_between)
    rules.push_back({.devices = {},
                     .field = DeviceRule::entry_field,
                     .test = DeviceRule::Test::entry,
                     .limit = *request.entry_between,
                     .zone = request.zone.value_or("")});
  return rules;
}

Result<std::vector<DeviceRule>> field_rules_of(const RuleRequest& request) {
  const std::string time_word = request.time.value_or("0s");
  const auto time = config::parse_duration(time_word);
  if (!time) return Error{Code::invalid, fmt::format("--for: expected a duration, such as 10m, got \"{}\"", time_word)};
  DeviceRule rule{.devices = {}, .field = {}, .words = request.when, .for_ms = to_millis(*time)};
  rule.alarm = text::lower_case(request.alarm.value_or(""));
  std::ranges::replace(rule.alarm, '-', '_');
  rule.field = request.field.value_or(find_alarm_kind(rule.alarm) ? rule.alarm : "");
  std::vector<DeviceRule> rules;
  const auto add_limit = [&](DeviceRule::Test test, const std::string& limit) {
    DeviceRule& added = rules.emplace_back(rule);
    added.test = test;
    added.limit = limit;
  };
  if (request.above) add_limit(DeviceRule::Test::above, *request.above);
  if (request.below) add_limit(DeviceRule::Test::below, *request.below);
  if (!rules.empty()) return rules;
  if (request.alarm || !request.when.empty()) return std::vector{std::move(rule)};
  return Error{Code::invalid, "expected --alarm, --when, --above, --below or --remove beside --field"};
}

}  // namespace

std::string pattern_of_devices(const std::string& devices) { return devices.ends_with('/') ? devices + '*' : devices; }

Result<std::vector<DeviceRule>> rules_of(const RuleRequest& request) {
  if (request.zone && !request.entry_between) return Error{Code::invalid, "--zone needs --entry-between"};
  auto rules = TAKE(request.open_for || request.entry_between ? door_rules_of(request) : field_rules_of(request));
  for (DeviceRule& rule : rules) {
    rule.devices = pattern_of_devices(request.devices);
    rule.by = request.by;
    TRY(check(rule));
  }
  if (request.above && request.below &&
      rules[0].evaluate({json::Kind::string, rules[1].limit, ""}) == DeviceRule::RuleMatch::alarming)
    return Error{Code::invalid, "expected --below to be less than --above, since every value would raise an alarm"};
  return rules;
}

}  // namespace edgelog::ops::applying
