#include "common/fleet/outcome.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::fleet {
namespace {

constexpr std::array<std::string_view, 5> fate_names{"published", "replaced", "expired", "refused", "unknown"};

// An event is one line. In valid JSON, a line break can only stand between two tokens.
std::string on_one_line(std::string json) {
  std::erase_if(json, [](char c) { return c == '\n' || c == '\r'; });
  return json;
}

}  // namespace

std::string_view name_of(Fate fate) { return fate_names.at(static_cast<std::size_t>(fate)); }

std::string outcome_json(const CommandOutcome& outcome) {
  json::Builder out;
  out.text("outcome", name_of(outcome.fate));
  if (!outcome.reason.empty()) out.text("reason", outcome.reason);
  out.text("by", outcome.agent.empty() ? "server" : "site");
  if (!outcome.agent.empty()) out.text("agent", outcome.agent);
  out.text("topic", outcome.id.topic)
      .integer("epoch", outcome.id.epoch.value())
      .integer("offset", outcome.id.offset.value())
      .integer("sent_ms", outcome.id.sent.value());
  if (json::Object::parse(outcome.command)) out.raw("command", on_one_line(outcome.command));
  return out.json();
}

std::optional<CommandOutcome> read_outcome(std::string_view value) {
  const auto object = json::Object::parse(value);
  if (!object || !object->has("topic") || !object->has("offset")) return std::nullopt;
  const auto named = std::ranges::find(fate_names, object->value("outcome").text);
  if (named == fate_names.end()) return std::nullopt;
  return CommandOutcome{{object->text("topic"), LeaderEpoch{static_cast<std::int32_t>(object->integer("epoch"))},
                         Offset{object->integer("offset")}, WallMillis{object->integer("sent_ms")}},
                        static_cast<Fate>(named - fate_names.begin()),
                        object->text("reason"),
                        object->text("agent"),
                        std::string(object->nested("command"))};
}

bool supersedes(const CommandOutcome& one, const CommandOutcome& other) {
  const auto weight = [](const CommandOutcome& outcome) {
    return std::tuple(outcome.fate == Fate::published, outcome.fate != Fate::unknown, !outcome.agent.empty());
  };
  return weight(one) > weight(other);
}

}  // namespace edgelog::fleet
