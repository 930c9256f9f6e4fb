#include "edge-agent/manage/replay.h"

#include <fmt/format.h>

#include "edge-agent/adapters/json_parser.h"

namespace edgelog::agent {
namespace {

// A translator of its own, so that the input's state, such as Sparkplug's numbers, stays as it is.
struct Bench {
  Bench(const Intake& intake, const Mapping& mapping)
      : parser(intake.options().message_bytes_max),
        translator(mapping, intake.options().site, intake.options().message_bytes_max,
                   [this](Bytes document, JsonObject& out) { return parser.parse(document, out); }) {}
  JsonParser parser;
  Translator translator;
};

struct Shown {
  std::vector<std::string> lines;
  bool refused = false;
};

Shown show_message(Translator& translator, const RecentMessages::Message& kept, WallMillis now) {
  const Payload payloads[] = {{.bytes = as_bytes(kept.payload), .converted = kept.converted}};
  Shown shown;
  for (const Translated& message : translator.translate(kept.topic, payloads, false, now)) {
    if (message.verdict == Mapped::Verdict::refused) {
      shown.refused = true;
      const bool detailed = !message.detail.empty() && message.detail != kept.topic;
      shown.lines.push_back(fmt::format("refused: {}{}", message.reason, detailed ? " " + message.detail : ""));
    } else if (message.count == 0) {
      shown.lines.emplace_back("ignored");
    }
    for (const MappedEvent& event : std::span(message.events).first(message.count))
      shown.lines.push_back(fmt::format("{} {} {}", event.stream, event.key, event.value));
  }
  return shown;
}

}  // namespace

TrialResult replay(const Intake& intake, const Mapping& mapping, std::vector<std::string> filters, WallMillis now) {
  Bench bench(intake, intake.mapping());
  MappingTrial trial(bench.translator, std::make_shared<const Mapping>(mapping), std::move(filters));
  for (const RecentMessages::Message& kept : intake.recent().all()) {
    const Payload payloads[] = {{as_bytes(kept.payload)}};
    trial.translate(kept.topic, payloads, false, now);
  }
  return trial.result();
}

Comparison compare_mappings(const Intake& intake, const Mapping& mapping, WallMillis now) {
  Bench present(intake, intake.mapping()), tried(intake, mapping);
  Comparison comparison;
  for (const RecentMessages::Message& kept : intake.recent().all()) {
    const Shown before = show_message(present.translator, kept, now);
    const Shown after = show_message(tried.translator, kept, now);
    const bool same = before.lines == after.lines;
    std::string& text = comparison.messages.emplace_back(kept.topic);
    for (const std::string& line : before.lines) text += fmt::format("\n  {} {}", same ? "same" : "old ", line);
    for (const std::string& line : after.lines) text += same ? "" : "\n  new  " + line;
    comparison.changed += same ? 0 : 1;
    comparison.refused += after.refused ? 1 : 0;
  }
  return comparison;
}

}  // namespace edgelog::agent
