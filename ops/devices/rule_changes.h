#pragma once
// Decides which records of edgelog.devices a change of rules writes. Commands, files and the console all plan here, so
// that none of them removes a rule that its author did not mean. Pure.
#include <optional>
#include <span>

#include "ops/devices/registry.h"
#include "ops/devices/rules.h"
#include "ops/model/building.h"
#include "ops/model/notice.h"

namespace edgelog::ops {

// What a new rule does to the same author's rules that differ from it only in their figures.
enum class Saving : std::uint8_t {
  replace,  // It changes the one that there is.
  add       // It stands beside them.
};

struct RuleChanges {
  struct Record {
    std::string key;
    std::optional<std::string> value;  // Nothing removes the key.
  };
  std::vector<Record> records;
  std::vector<DeviceRule> replaced;
};

// The rules have passed check(). One that exists already keeps its key and its open alarms.
// Code::invalid: it is unclear which of several rules to replace. Code::full: there is no room.
Result<RuleChanges> plan_rules(const Rules& known, std::span<const DeviceRule> rules, Saving saving);

// Whether both watch the same value of the same devices in the same way, whatever their figures.
bool is_same_kind(const DeviceRule& one, const DeviceRule& other);
// A field is either an alarm or none, so each of the two replaces the other.
bool is_opposed(const DeviceRule& old, const DeviceRule& rule);

// Of devices' mutes, those that have no rule left once `gone` make way for `added`. Such a mute would hide the next
// limit with its title. `registry` still has the rules from before the change.
std::vector<Mute> outdated_mutes(std::span<const Mute> mutes, const Registry& registry,
                                 std::span<const DeviceRule> gone, std::span<const DeviceRule> added);

// The sites at which the hours of a rule for entries would have no time zone: the one that it names, or else those
// where it covers a device.
std::vector<std::string> sites_without_zone(const DeviceRule& rule, const Registry& registry,
                                            const std::vector<Building>& buildings,
                                            const std::function<bool(const std::string& zone)>& is_zone);

}  // namespace edgelog::ops
