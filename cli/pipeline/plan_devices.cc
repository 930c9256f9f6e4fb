// Plans rules.toml and devices.csv. Apply removes only the records that it has written or taken over.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/pipeline/plan.h"
#include "ops/adapters/zones.h"
#include "ops/devices/rule_changes.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"
#include "ops/model/watched.h"

namespace edgelog::ops::applying {
namespace {

std::string rule_title(const DeviceRule& rule) {
  return fmt::format("rule for {}: {}", rule.devices, rule.condition());
}

// One rule of a kind is an edit of the one that there is. Several stand beside each other.
Saving saving_of(const DeviceRule& rule, const Folder& folder, const Rules& known) {
  const auto is_alike = [&](const DeviceRule& other) { return is_same_kind(other, rule); };
  const auto stored =
      std::ranges::count_if(known.all(), [&](const auto& entry) { return is_alike(entry.second.rule); });
  return stored <= 1 && std::ranges::count_if(folder.rules, is_alike) == 1 ? Saving::replace : Saving::add;
}

// Whether the stored rule differs from this value in more than its author.
bool differs_from_stored(const Rules& known, const RuleChanges::Record& record) {
  const auto stored = known.all().find(record.key);
  if (stored == known.all().end()) return true;
  DeviceRule rule = stored->second.rule;
  rule.by = author_of_files;
  return encode(rule) != record.value;
}

Status plan_rule(const DeviceRule& rule, const Folder& folder, const Rules& known, DeviceRecords& records, Plan& plan) {
  const auto changes = TAKE(plan_rules(known, {&rule, 1}, saving_of(rule, folder, known)));
  for (const auto& [key, value] : changes.records) value ? void(records[key] = value) : void(records.try_emplace(key));
  const RuleChanges::Record& own = changes.records.back();
  if (!differs_from_stored(known, own) && changes.replaced.empty()) return Ok{};
  Change change{known.all().contains(own.key) || !changes.replaced.empty() ? '~' : '+', rule_title(rule)};
  for (const DeviceRule& old : changes.replaced) {
    change.details.push_back("- " + old.condition());
    if (old.by != author_of_files) change.loss = "replaces a rule that " + old.by + " has set";
  }
  plan.changes.push_back(std::move(change));
  return Ok{};
}

Status plan_all_rules(const Folder& folder, const Rules& known, DeviceRecords& records, Plan& plan) {
  for (const DeviceRule& rule : folder.rules) TRY(plan_rule(rule, folder, known, records, plan));
  std::vector<std::string> leftovers;
  for (const auto& [key, entry] : known.all()) {
    if (const auto planned = records.find(key); planned != records.end()) {
      if (planned->second == encode(entry.rule)) records.erase(planned);
    } else if (entry.rule.by == author_of_files && !entry.rule.of_caretaker()) {
      records.try_emplace(key);
      plan.changes.push_back({.mark = '-', .text = rule_title(entry.rule), .loss = "ends its alarms"});
    } else if (!entry.rule.of_caretaker()) {
      leftovers.push_back(fmt::format("{} ({})", entry.rule.devices, entry.rule.condition()));
    }
  }
  if (!leftovers.empty())
    plan.notes.push_back(fmt::format("Not in rules.toml, and left alone: {}.", some_of(leftovers)));
  return Ok{};
}

void check_zones(const Folder& folder, const Registry& registry, const std::vector<Building>& buildings, Plan& plan) {
  const auto is_zone = [](const std::string& zone) { return static_cast<bool>(minutes_in_zone(zone)); };
  for (const DeviceRule& rule : folder.rules)
    if (const std::vector<std::string> without = sites_without_zone(rule, registry, buildings, is_zone);
        !without.empty())
      plan.obstacles.push_back(fmt::format("the {} needs a time zone at {}; add the column zone to sites.csv",
                                           rule_title(rule), some_of(without)));
}

// An empty cell keeps what a person has entered.
DeviceName merged_name(DeviceName given, const Devices::Named& stored) {
  if (stored.by == author_of_files) return given;
  if (given.name.empty()) given.name = stored.device.given.name;
  if (given.room.empty()) given.room = stored.device.given.room;
  return given;
}

// The plan shows no name, since it may be a person's and the output may be a CI job's log.
void plan_given_names(const Names& wanted, const Devices& devices, DeviceRecords& records, Plan& plan) {
  const Devices::Named unnamed{{}, author_of_files};
  std::vector<std::string> changed, replaced;
  for (const auto& [key, device] : wanted) {
    const Devices::Named& stored = devices.names.contains(key) ? devices.names.at(key) : unnamed;
    const DeviceName after = merged_name(device.given, stored);
    if (after.name == stored.device.given.name && after.room == stored.device.given.room) continue;
    (stored.by == author_of_files ? changed : replaced).push_back(key);
    records[std::string(name_prefix) + key] = name_row(device.site, after, author_of_files);
  }
  if (!changed.empty()) plan.changes.push_back({.text = "names of " + some_of(changed)});
  if (!replaced.empty())
    plan.changes.push_back({.text = "names of " + some_of(replaced), .loss = "replaces what people have entered"});
}

void plan_removed_names(const Names& wanted, const Devices& devices, DeviceRecords& records, Plan& plan) {
  std::vector<std::string> removed;
  for (const auto& [key, stored] : devices.names) {
    if (stored.by != author_of_files || wanted.contains(key)) continue;
    removed.push_back(key);
    records.try_emplace(std::string(name_prefix) + key);
  }
  if (!removed.empty())
    plan.changes.push_back({.mark = '-',
                            .text = "names of " + some_of(removed),
                            .loss = "leaves " + plural(std::ssize(removed), "device") + " unnamed"});
}

void list_left_names(const Devices& devices, Plan& plan) {
  std::vector<std::string> left;
  for (const auto& [key, stored] : devices.names)
    if (stored.by == author_of_files) left.push_back(key);
  if (!left.empty())
    plan.changes.push_back({.mark = '=',
                            .text = fmt::format("names of {} stay, but the folder has no devices.csv; one with only "
                                                "its header removes them",
                                                some_of(left))});
}

// It follows the change of the rules, or a muted alarm would be sent just before its rule goes.
Status plan_mutes(const Planning& planning, const Registry& registry, const DeviceRecords& records, Plan& plan) {
  std::vector<DeviceRule> gone;
  for (const auto& [key, entry] : registry.detectors().rules.all())
    if (records.contains(key)) gone.push_back(entry.rule);
  if (gone.empty()) return Ok{};
  const auto mutes = TAKE(read_mutes(planning.installation.cluster));
  const std::vector<Mute> outdated = outdated_mutes(mutes, registry, gone, planning.folder.rules);
  if (outdated.empty()) return Ok{};
  plan.changes.push_back({.mark = '-',
                          .text = plural(std::ssize(outdated), "mute") + " of those rules",
                          .make = [&hooks = planning.hooks, outdated] { return hooks.end_mutes(outdated); }});
  return Ok{};
}

// New rules are written first, so that an interruption leaves no device unwatched.
Status write_device_records(Cluster& cluster, const DeviceRecords& records) {
  TRY(ensure_table(cluster, devices_topic));
  TableWriter writer(cluster, devices_topic);
  for (const bool removes : {false, true})
    for (const auto& [key, value] : records)
      if (value.has_value() != removes) writer.put(key, value);
  return writer.flush();
}

}  // namespace

Result<DeviceRecords> records_of_rules(const Folder& folder) {
  DeviceRecords records;
  Plan unseen;
  TRY(plan_all_rules(folder, Rules(), records, unseen));
  return records;
}

Status plan_devices(const Planning& planning, const std::vector<Building>& buildings, Plan& plan) {
  Cluster& cluster = planning.installation.cluster;
  Devices devices;
  TRY(read_devices(cluster, devices));
  check_zones(planning.folder, devices.registry, buildings, plan);
  DeviceRecords records;
  TRY(plan_all_rules(planning.folder, devices.registry.detectors().rules, records, plan));
  if (planning.folder.names) {
    plan_given_names(*planning.folder.names, devices, records, plan);
    plan_removed_names(*planning.folder.names, devices, records, plan);
  } else {
    list_left_names(devices, plan);
  }
  if (records.empty()) return Ok{};
  plan.changes.push_back({.make = [&cluster, records] { return write_device_records(cluster, records); }});
  return plan_mutes(planning, devices.registry, records, plan);
}

}  // namespace edgelog::ops::applying
