#include "edge-agent/mapping/hubs/entity_advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "common/fleet/mapping_advice.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view undecided_sentence =
    "these are undecided, and raise no alarm until the mapping names them in `detectors` (docs/connect/hubs.md)";
static_assert(undecided_sentence.starts_with(fleet::undecided_advice));

struct AdviceLists {
  EntitiesRule rule;
  EntityAdvice undecided{undecided_sentence};
  EntityAdvice periods{"these have a `last_reset`, and are no meters until the mapping names them in `counters`"};
  EntityAdvice unitless{"these name no unit, and give no temperature until the mapping sets `temperature_unit`"};

  void add(const ListedEntity& one) {
    const std::string key = one.named.key();
    if (one.domain == "binary_sensor" && detects(rule, one.attributes, one.named) == Detects::undecided)
      undecided.keys.push_back(key);
    if (one.domain == "sensor" && is_amount_of_period(rule, one.attributes, one.named)) periods.keys.push_back(key);
    if (lacks_temperature_unit(rule, one.attributes)) unitless.keys.push_back(key);
  }
};

}  // namespace

std::string EntityAdvice::text(std::size_t named_max) const {
  const auto named = std::span(keys).first(std::min(keys.size(), named_max));
  const std::size_t others = keys.size() - named.size();
  return fmt::format("{}: {}{}", sentence, fmt::join(named, ", "),
                     others > 0 ? fmt::format(" and {} more", others) : "");
}

std::vector<EntityAdvice> advise_on(const Entities& entities) {
  AdviceLists lists{entities.announced().rule()};
  entities.visit([&](const ListedEntity& one) { lists.add(one); });
  std::vector<EntityAdvice> all{lists.undecided, lists.periods, lists.unitless};
  std::erase_if(all, [](const EntityAdvice& advice) { return advice.keys.empty(); });
  return all;
}

}  // namespace edgelog::agent
