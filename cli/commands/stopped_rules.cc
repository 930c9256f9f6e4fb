#include "cli/commands/stopped_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/commands/device.h"
#include "common/fleet/entity_change.h"
#include "common/text/strings.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

// Any entity may say that it is offline, and an entry is no field of an event.
std::vector<const Rules::Entry*> rules_that_read(const Rules& rules, const fleet::EntityShape& entity) {
  const auto fields = text::split(entity.fields + ",online", ',');
  auto found = rules.matching(entity.key, entity.topic);
  std::erase_if(found, [&](const Rules::Entry* one) {
    return one->rule.test != DeviceRule::Test::entry && std::ranges::count(fields, one->rule.field_in(entity.key)) == 0;
  });
  return found;
}

struct StoppedAlarms {
  std::string changed, stopped;
  std::int64_t detectors = 0;
  std::set<const Rules::Entry*> rules;

  void add(const Rules& all, const fleet::EntityChange& change) {
    const auto& [before, after, site] = change;
    changed += fmt::format("{} ({}) becomes {} ({})\n", before.key, before.fields, after.key, after.fields);
    if (before.topic == "alarms" && after.topic != before.topic) {
      ++detectors;
      stopped += fmt::format("Would stop: the detector {}, unless `detectors` names \"{}\"\n", before.key,
                             after.key.substr(site.size() + 1));
    }
    const auto kept = rules_that_read(all, after);
    for (const Rules::Entry* one : rules_that_read(all, before)) {
      if (std::ranges::count(kept, one) > 0) continue;
      rules.insert(one);
      stopped += fmt::format("Would stop: the rule \"{}\" of {}, for {}\n", one->rule.condition(), one->rule.devices,
                             after.key);
    }
  }
};

}  // namespace

MappingEffects effects_on_alarms(Call& call, std::string_view changes) {
  Registry registry;
  const Status read = read_devices(call, std::string(rule_prefix), registry);
  StoppedAlarms found;
  while (!changes.empty()) {
    const std::string_view line = text::take_until(changes, '\n');
    if (line.find_first_not_of(" \r") == std::string_view::npos) continue;
    const auto change = fleet::decode_entity_change(line);
    if (!change) return {"", "Detectors and alarm rules were not checked: the site's list is damaged"};
    found.add(registry.detectors().rules, *change);
  }
  const std::string detectors = plural(found.detectors, "detector");
  return {found.changed + found.stopped,
          read ? fmt::format("{} and {} would stop", detectors, plural(std::ssize(found.rules), "alarm rule"))
               : fmt::format("{} would stop. Alarm rules were not checked: {}", detectors, read.error().what)};
}

}  // namespace edgelog::ops::cli
