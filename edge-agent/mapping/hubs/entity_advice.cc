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
  EntitiesRule rule, literal;
  EntityAdvice undecided{undecided_sentence};
  EntityAdvice silenced{"with homeassistant-5, these stop raising alarms unless it names them in `detectors`"};
  EntityAdvice renamed{
      "with homeassistant-5, these keys change, so alarm rules and queries that name them stop (`edgelog agent try` "
      "lists the rules)"};
  EntityAdvice uncounted{"with homeassistant-5, these are no counters, so rules on their energy or volume stop"};
  EntityAdvice periods{"these have a `last_reset`, and are no meters until the mapping names them in `counters`"};
  EntityAdvice miscounted{"these have a `last_reset`, so their use may be counted wrongly; change to homeassistant-5"};
  EntityAdvice unitless{"these name no unit, and give no temperature until the mapping sets `temperature_unit`"};

  void add(const ListedEntity& one) {
    const Detects now = one.domain == "binary_sensor" ? detects(rule, one.attributes, one.named) : Detects::no;
    const std::string key = one.named.key(), next_key = one.named_literally.key();
    if (now == Detects::undecided) undecided.keys.push_back(key);
    if (one.domain == "sensor" && is_amount_of_period(rule, one.attributes, one.named))
      (rule.strict ? periods : miscounted).keys.push_back(key);
    if (rule.strict && lacks_temperature_unit(rule, one.attributes)) unitless.keys.push_back(key);
    if (rule.literal) return;
    if (now == Detects::yes && detects(literal, one.attributes, one.named_literally) != Detects::yes)
      silenced.keys.push_back(next_key);
    if (key != next_key) renamed.keys.push_back(fmt::format("{} becomes {}", key, next_key));
    if (one.domain == "sensor" && is_amount_without_total(one.attributes)) uncounted.keys.push_back(key);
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
  AdviceLists lists{entities.announced().rule(), entities.announced().rule()};
  lists.literal.literal = true;
  entities.visit([&](const ListedEntity& one) { lists.add(one); });
  std::vector<EntityAdvice> all{lists.undecided, lists.silenced,   lists.renamed, lists.uncounted,
                                lists.periods,   lists.miscounted, lists.unitless};
  std::erase_if(all, [](const EntityAdvice& advice) { return advice.keys.empty(); });
  return all;
}

}  // namespace edgelog::agent
