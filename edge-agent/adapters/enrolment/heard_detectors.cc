#include "edge-agent/adapters/enrolment/heard_detectors.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/printable.h"
#include "edge-agent/mapping/standing_alarms.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t heard_topics_max = 100'000;

constexpr std::string_view missing_detectors_advice =
    R"(Is one missing? Some bridges, such as ring-mqtt and ebusd, announce their devices only when they start.
Restart them once the agent runs, and check with `edgelog device list --show detectors` at the server.
)";

}  // namespace

HeardDetectors::HeardDetectors() {
  mapping_.entities = {"homeassistant", "homeassistant"};
  entities_.announced().use(mapping_);
}

void HeardDetectors::hear(std::string_view topic, std::string_view payload) {
  if (topics_.size() >= heard_topics_max) return;
  topics_.emplace(topic);
  if (entities_.concerns(mapping_, topic)) {
    entities_.read(mapping_, topic, payload, true);
    entities_.commit();
  } else if (topic.find("/bridge/") == std::string_view::npos && is_of_detector(payload)) {
    with_alarm_field_.emplace(topic);
  }
}

// It is empty for anything but a detector.
std::string HeardDetectors::line_for(const ListedEntity& entity) const {
  const Detects verdict = detects(mapping_.entities, entity.attributes, entity.named);
  if (entity.domain != "binary_sensor" || verdict == Detects::no) return {};
  std::string line = fmt::format("{}: {}", entity.named.key(), entity.attributes.get("device_class"));
  if (verdict == Detects::undecided) line += "; undecided, so it raises no alarm (docs/connect/hubs.md)";
  const std::string_view topic = entity.attributes.get("topic");
  if (!topic.empty() &&
      std::ranges::none_of(topics_, [&](const std::string& one) { return filter_covers(topic, one); }))
    line += fmt::format("; no state yet, so check that this login may read {}", topic);
  return line;
}

std::string HeardDetectors::report() {
  do entities_.complete(mapping_, never);
  while (!entities_.commit().empty());
  std::set<std::string> lines;
  entities_.visit([&](const ListedEntity& entity) { lines.insert(line_for(entity)); });
  lines.erase("");
  for (const std::string& topic : with_alarm_field_)
    if (!entities_.announced().follows(topic)) lines.insert(topic);
  std::string all = lines.empty() ? "Heard no detector.\n" : "Heard these detectors:\n";
  for (const std::string& line : lines) all += fmt::format("  {}\n", text::printable(line));
  return all.append(missing_detectors_advice);
}

}  // namespace edgelog::agent
