// What a device may publish, through every shipped mapping: the topic up to the first line end, then the
// payload. What becomes an event is JSON again, with a key that a record can carry. A mapping of entities remembers
// their announcements, so it reads the lines as several topics and payloads in turn.
#include <vector>

#include "common/base/assert.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/mapping/hubs/hub_status.h"
#include "edge-agent/mapping/hubs/renamed_detectors.h"
#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mapping/translator.h"
#include "edge-agent/mappings/shipped.h"

namespace {

using namespace edgelog;

constexpr std::size_t message_bytes_max = 1 << 16;
constexpr WallMillis arrival{1'700'000'000'000};

std::vector<agent::Mapping> load_shipped() {
  std::vector<agent::Mapping> out;
  for (const agent::ShippedMapping& shipped : agent::shipped_mappings()) {
    auto document = config::Document::from_text(shipped.text, std::string(shipped.name));
    ASSERT(document);
    auto mapping = agent::read_mapping(*document);
    ASSERT(mapping);
    out.push_back(std::move(*mapping));
  }
  return out;
}

// `extra` adds a level and a field, so an event may exceed the parser's limits.
void check_json(std::string_view json) {
  static agent::JsonParser parser(1 << 24);
  agent::JsonObject value;
  const std::string_view reason = parser.parse(as_bytes(json), value);
  ASSERT((reason.empty() && !value.bare) || reason.starts_with("more than"));
}

void check_sparkplug(std::string_view topic, Bytes payload) {
  agent::Sparkplug sparkplug;
  std::string json;
  if (!sparkplug.decode(topic, payload, json).empty()) return;
  // What a birth taught must not make the same bytes malformed.
  ASSERT(sparkplug.decode(topic, payload, json).empty());
  check_json(json);
}

void check_events(std::span<const agent::Translated> messages) {
  for (const agent::Translated& message : messages)
    for (const agent::MappedEvent& event : std::span(message.events).first(message.count)) {
      ASSERT(!event.stream.empty() && agent::is_utf8(event.key));
      check_json(event.value);
    }
}

void check_entities(const agent::Mapping& mapping, const agent::ParseJson& parse, std::string_view lines) {
  agent::Translator translator(mapping, "site", message_bytes_max, parse);
  agent::Entities& entities = translator.entities();
  agent::InputNotes notes;
  for (Instant now{}; !lines.empty(); now = now + seconds(1)) {
    const std::string_view topic = text::take_until(lines, '\n'), payload = text::take_until(lines, '\n');
    const agent::Payload payloads[] = {{as_bytes(payload)}};
    static_cast<void>(agent::says_online(payload));
    notes.apply(agent::note_rename(notes, "zigbee2mqtt/bridge/state", topic, payload));
    check_events(translator.translate(topic, payloads, false, arrival));
    notes.apply(entities.commit());
    for (const auto step : {&agent::Entities::complete, &agent::Entities::expire}) {
      (entities.*step)(mapping, now);
      check_events(translator.translate_events(entities.step().events, arrival));
      notes.apply(entities.commit());
    }
  }
  agent::Entities restarted;
  restarted.restore(notes);
  ASSERT(restarted.announced().topics() == entities.announced().topics());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const std::vector<agent::Mapping> mappings = load_shipped();
  static agent::JsonParser parser(message_bytes_max);
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::size_t end = input.find('\n');
  if (end == std::string_view::npos) return 0;
  const std::string_view topic = input.substr(0, end);
  const agent::Payload payloads[] = {{as_bytes(input.substr(end + 1))}};
  const auto parse = [](Bytes document, agent::JsonObject& out) { return parser.parse(document, out); };
  for (const agent::Mapping& mapping : mappings) {
    if (mapping.entities.used()) check_entities(mapping, parse, input);
    agent::Captures captures;
    const agent::TopicRule* rule = mapping.match(topic, captures, true);
    if (rule == nullptr || rule->ignore) continue;
    if (rule->sparkplug && agent::is_utf8(topic)) check_sparkplug(topic, payloads[0].bytes);
    agent::Translator translator(mapping, "site", message_bytes_max, parse);
    check_events(translator.translate(topic, payloads, false, arrival));
  }
  return 0;
}
