#include "edge-agent/mapping/mapping_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "edge-agent/mapping/hubs/announcement.h"
#include "edge-agent/mapping/mapping_lists.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/payload_charset.h"
#include "edge-agent/mapping/units.h"

namespace edgelog::agent {
namespace {

using config::Table;

const std::vector<std::string> kind_names{"any", "string", "number", "boolean", "array", "object"};

std::optional<JsonKind> kind_of(const std::string& name) {
  if (name == "string") return JsonKind::string;
  if (name == "number") return JsonKind::number;
  if (name == "boolean") return JsonKind::boolean;
  if (name == "array") return JsonKind::array;
  if (name == "object") return JsonKind::object;
  return std::nullopt;
}

// `pattern`: whose names {topic.NAME} may use; null where no topic is known.
Template checked_template(const Table& table, std::string_view key, std::string_view text,
                          const TopicPattern* pattern) {
  auto parsed = Template::parse(text);
  if (!parsed) {
    table.refuse(key, parsed.error().what);
    return {};
  }
  if (pattern != nullptr)
    if (const std::string_view name = parsed->unknown_capture(*pattern); !name.empty())
      table.refuse(key, fmt::format("a name that the pattern '{}' has, not {{topic.{}}}", pattern->text(), name));
  return std::move(*parsed);
}

Template read_template(const Table& table, std::string_view key, const std::string& fallback,
                       const TopicPattern* pattern) {
  return checked_template(table, key, table.text(key, fallback), pattern);
}

std::vector<Template> read_templates(const Table& table, std::string_view key, const TopicPattern* pattern) {
  std::vector<Template> all;
  for (const std::string& text : table.texts(key, {})) all.push_back(checked_template(table, key, text, pattern));
  return all;
}

std::string to_json(const config::Scalar& scalar) {
  if (const auto* text = std::get_if<std::string>(&scalar)) {
    std::string quoted;
    append_json_string(quoted, *text);
    return quoted;
  }
  if (const auto* flag = std::get_if<bool>(&scalar)) return *flag ? "true" : "false";
  if (const auto* whole = std::get_if<std::int64_t>(&scalar)) return fmt::format("{}", *whole);
  return fmt::format("{}", std::get<double>(scalar));
}

std::string text_of_scalar(const config::Scalar& scalar) {
  const auto* text = std::get_if<std::string>(&scalar);
  return text != nullptr ? *text : to_json(scalar);
}

// Values that are compared with a field's text, so that 1 and "1" mean the same.
std::vector<std::string> read_field_texts(const Table& table, std::string_view key) {
  std::vector<std::string> texts;
  for (const config::Scalar& scalar : table.scalars(key)) texts.push_back(text_of_scalar(scalar));
  return texts;
}

std::string read_unit_field(const Table& table, const ValueRule& rule) {
  std::string field = table.text("unit_field", "");
  if (!field.empty() && (rule.kind != JsonKind::number || table.has("map") || table.has("words")))
    table.refuse("unit_field", "kind = \"number\" beside it, and neither `map` nor `words`");
  return field;
}

Scale read_scale(const Table& table, const ValueRule& rule) {
  const Scale none;
  const Scale scale{table.number("factor", 1), table.number("offset", 0), table.number("min", none.min),
                    table.number("max", none.max)};
  for (const char* key : {"factor", "offset", "min", "max"}) {
    if (!table.has(key)) continue;
    if (!std::isfinite(table.number(key, 0))) table.refuse(key, "a finite number");
    if (rule.kind != JsonKind::number || table.has("map") || table.has("words"))
      table.refuse(key, "kind = \"number\" beside it, and neither `map` nor `words`");
  }
  if (scale.factor == 0) table.refuse("factor", "a number other than 0, such as 0.1 for tenths");
  if (scale.min > scale.max) table.refuse("max", "a number that is not below `min`");
  return scale;
}

Digits read_digits(const Table& table, const ValueRule& rule) {
  const bool is_hex = table.boolean("hex", false), is_signed = table.boolean("signed", false);
  if (is_hex && (rule.kind != JsonKind::number || table.has("map") || table.has("words")))
    table.refuse("hex", "kind = \"number\" beside it, and neither `map` nor `words`");
  if (is_signed && !is_hex) table.refuse("signed", "hex = true beside it");
  if (!is_hex) return Digits::decimal;
  return is_signed ? Digits::signed_hex : Digits::hex;
}

// open = { field = "contact", kind = "boolean", map = { true = false, false = true } }
ValueRule read_value(const Table& values, const std::string& name, const TopicPattern* pattern) {
  ValueRule rule;
  rule.name = name;
  const Table table = values.table(name);
  rule.with = table.texts("with", {});
  rule.models = table.texts("models", {});
  if (const auto text = table.scalar("text")) {
    rule.text_is_json = !std::holds_alternative<std::string>(*text);
    if (std::holds_alternative<double>(*text) && !std::isfinite(std::get<double>(*text)))
      table.refuse("text", "a finite number");
    rule.text = checked_template(table, "text", text_of_scalar(*text), pattern);
  }
  if (!rule.text.empty()) return rule;
  rule.field = table.required_text("field");
  rule.or_field = table.text("or", "");
  rule.words = table.texts("words", {});
  rule.unsure = table.texts("unsure", {});
  rule.keep = table.boolean("keep", false) || !rule.words.empty();
  if (table.has("default"))
    if (const auto fallback = table.scalar("default")) rule.fallback = to_json(*fallback);
  rule.kind = kind_of(table.choice("kind", "any", kind_names));
  rule.from = read_template(table, "from", "", pattern);
  if (!rule.from.empty() && rule.kind != JsonKind::number) table.refuse("from", "kind = \"number\" beside it");
  if (const std::string unit = table.text("from", "");
      !unit.empty() && unit == rule.from.sample() && !is_source_unit(name, unit))
    table.refuse("from", fmt::format("{}, or a template", expected_units(name)));
  rule.scale = read_scale(table, rule);
  rule.digits = read_digits(table, rule);
  rule.no_reading = read_field_texts(table, "no_reading");
  rule.unit_field = read_unit_field(table, rule);
  rule.stream = table.text("stream", "");
  if (!rule.stream.empty() && !uplink::valid_event_topic(rule.stream)) table.refuse("stream", "a Kafka topic");
  const Table map = table.table("map");
  if (map.present())
    for (const auto& from : map.keys())
      if (auto to = map.scalar(from)) rule.map.emplace_back(from, to_json(*to));
  return rule;
}

// What the rules of a file may refer to.
struct Shared {
  std::vector<std::pair<std::string, std::vector<ValueRule>>> values;  // [values.NAME]
  std::vector<std::pair<std::string, std::vector<Table>>> events;      // of the topics so far, by pattern
};

std::vector<ValueRule> read_values(const Table& values, const TopicPattern* pattern) {
  std::vector<ValueRule> rules;
  if (values.present())
    for (const auto& name : values.keys()) rules.push_back(read_value(values, name, pattern));
  return rules;
}

std::vector<std::pair<std::string, std::vector<std::string>>> read_conditions(const Table& table) {
  std::vector<std::pair<std::string, std::vector<std::string>>> conditions;
  if (!table.present()) return conditions;
  for (const auto& field : table.keys()) {
    conditions.emplace_back(field, read_field_texts(table, field));
    if (conditions.back().second.empty()) table.refuse(field, "at least one text");
  }
  return conditions;
}

void add_shared_values(const Table& table, const Shared& shared, std::string_view channel,
                       std::vector<ValueRule>& rules) {
  const std::string prefix = table.text("prefix", ""), suffix = table.text("suffix", "").append(channel);
  for (const std::string& name : table.texts("use", {})) {
    const auto set = std::ranges::find_if(shared.values, [&](const auto& one) { return one.first == name; });
    if (set == shared.values.end()) return table.refuse("use", fmt::format("a table [values.{}]", name));
    for (ValueRule rule : set->second) {
      if (rule.text.empty()) rule.field = fmt::format("{}{}{}", prefix, rule.field, suffix);
      if (!rule.or_field.empty()) rule.or_field = fmt::format("{}{}{}", prefix, rule.or_field, suffix);
      rules.push_back(std::move(rule));
    }
  }
}

Others read_others(const Table& table, const EventRule& rule) {
  if (!table.has("others")) {
    if (table.has("use") || std::ranges::any_of(rule.value, [](const ValueRule& v) { return !v.from.empty(); }))
      table.refuse("others", "\"extra\", \"apart\" or \"none\" in a rule with `use` or `from`");
    else if (std::ranges::any_of(rule.value, [](const ValueRule& v) { return !v.with.empty() || !v.models.empty(); }))
      table.refuse("others", "\"extra\", \"apart\" or \"none\" in a rule whose values have `with` or `models`");
    else if (std::ranges::any_of(rule.value, [](const ValueRule& v) { return !v.unit_field.empty(); }))
      table.refuse("others", R"("extra", "apart" or "none" in a rule whose values have `unit_field`)");
    else if (std::ranges::any_of(rule.value, [](const ValueRule& v) { return v.digits != Digits::decimal; }))
      table.refuse("others", R"("extra", "apart" or "none" in a rule whose values have `hex`)");
    else if (std::ranges::any_of(rule.value, &ValueRule::keep))
      table.refuse("others", "\"extra\", \"apart\" or \"none\" in a rule whose values have `keep` or `words`");
    else if (std::ranges::any_of(rule.value,
                                 [](const ValueRule& v) { return v.scale != Scale{} || !v.no_reading.empty(); }))
      table.refuse("others",
                   "\"extra\", \"apart\" or \"none\" in a rule whose values have `factor`, `offset`, `min`, `max` or "
                   "`no_reading`");
    return Others::as_rest_says;
  }
  if (rule.rest) table.refuse("rest", "either `rest` or `others`");
  const std::string name = table.choice("others", "extra", {"extra", "apart", "none"});
  return name == "apart" ? Others::apart : name == "none" ? Others::none : Others::extra;
}

// Most messages have none of a rule's many channels, and `any` tells so without writing a value.
void require_own_fields(EventRule& rule) {
  const auto needs_field = [](const ValueRule& v) { return v.text.empty() && v.fallback.empty(); };
  if (rule.others != Others::none || !rule.any.empty() || !std::ranges::all_of(rule.value, needs_field)) return;
  for (const ValueRule& value : rule.value)
    for (const std::string* field : {&value.field, &value.or_field})
      if (!field->empty()) rule.any.push_back(*field);
}

EventRule read_event(const Table& table, const TopicPattern* pattern, const Shared& shared, std::string_view channel) {
  EventRule rule;
  rule.has = table.texts("has", {});
  rule.any = table.texts("any", {});
  rule.unless = table.texts("unless", {});
  rule.when = read_conditions(table.table("when"));
  rule.like = read_conditions(table.table("like"));
  for (const auto& [name, texts] : rule.like)
    if (name.starts_with("topic.")) checked_template(table, "like", fmt::format("{{{}}}", name), pattern);
  rule.ignore = table.boolean("ignore", false);
  if (rule.ignore) return rule;
  rule.stream = read_template(table, "stream", "", pattern);
  if (rule.stream.empty())
    table.refuse("stream", "the Kafka topic that the event goes to");
  else if (!uplink::valid_event_topic(rule.stream.sample()))
    table.refuse("stream", fmt::format("a Kafka topic: a-z A-Z 0-9 . _ -, at most 249, not beginning with edgelog. or "
                                       "__; not '{}'",
                                       table.text("stream", "")));
  rule.sensor = read_templates(table, "sensor", pattern);
  if (!channel.empty()) rule.sensor = {checked_template(table, "channels", channel, pattern)};
  rule.heartbeat = table.boolean("heartbeat", false);
  rule.rest = table.boolean("rest", false);
  rule.go_on = table.boolean("go_on", false);
  rule.drop = table.texts("drop", {});
  rule.numeric = table.texts("numeric", {});
  rule.value = read_values(table.table("value"), pattern);
  add_shared_values(table, shared, channel, rule.value);
  rule.others = read_others(table, rule);
  if (!channel.empty()) require_own_fields(rule);
  return rule;
}

// The [[topic.event]] tables of a topic: its own, then those of the earlier topic that `same_as` names.
std::vector<Table> event_tables(const Table& topic, const Shared& shared) {
  std::vector<Table> tables = topic.tables("event");
  const std::string other = topic.text("same_as", "");
  if (other.empty()) return tables;
  const auto found = std::ranges::find_if(shared.events, [&](const auto& one) { return one.first == other; });
  if (found == shared.events.end())
    topic.refuse("same_as", "the pattern of an earlier [[topic]]");
  else
    tables.insert(tables.end(), found->second.begin(), found->second.end());
  return tables;
}

// The fields and their format, which a topic may have of its own.
TimeRule read_time_fields(const Table& table) {
  static const std::vector<std::string> names{"any", "iso8601", "unix_s", "unix_ms", "us_local", "unix_local"};
  static constexpr std::array formats{TimeFormat::any,     TimeFormat::iso8601,  TimeFormat::unix_s,
                                      TimeFormat::unix_ms, TimeFormat::us_local, TimeFormat::unix_local};
  TimeRule rule;
  rule.fields = table.texts("fields", {});
  for (const std::string& field : table.texts("or", {})) rule.or_fields.push_back({field});
  const std::string format = table.text("format", "any");
  if (const auto named = std::ranges::find(names, format); named != names.end())
    rule.format = formats[static_cast<std::size_t>(named - names.begin())];
  else if (format.find('%') == std::string::npos)
    table.refuse("format",
                 fmt::format(R"(one of "{}", or a pattern such as "%d.%m.%Y %H:%M:%S")", fmt::join(names, R"(", ")")));
  else if (auto pattern = TimePattern::parse(format))
    rule.pattern = std::move(*pattern);
  else
    table.refuse("format", pattern.error().what);
  return rule;
}

TimeRule read_topic_time(const Table& table) {
  for (const char* key : {"zone", "earliest_year"})
    if (table.has(key)) table.refuse(key, "this key in the file's own [time], where it holds for all topics");
  return read_time_fields(table);
}

// `first_events` go before its own.
TopicRule read_topic(const Table& table, Shared& shared, const std::vector<Table>& first_events = {}) {
  TopicRule rule;
  auto pattern = TopicPattern::parse(table.required_text("pattern"));
  if (pattern)
    rule.pattern = std::move(*pattern);
  else
    table.refuse("pattern", "a topic pattern, not " + pattern.error().what);
  const TopicPattern* known = pattern ? &rule.pattern : nullptr;
  rule.ignore = table.boolean("ignore", false);
  if (table.boolean("subscribe", true)) rule.filters = {rule.pattern.filter()};
  if (table.has("time")) rule.time = read_topic_time(table.table("time"));
  const bool named = pattern && rule.pattern.has("device");
  rule.device = read_template(table, "device", named ? "{topic.device}" : "", known);
  rule.or_device = read_templates(table, "or_device", known);
  rule.confirm = read_template(table, "confirm", "", known);
  rule.bare = read_template(table, "bare", "", known);
  const std::string form = table.choice("payload", "json", {"json", "xml", "sparkplug", "binary"});
  rule.xml = form == "xml";
  rule.sparkplug = form == "sparkplug";
  rule.binary = form == "binary";
  rule.columns = table.texts("columns", {});
  rule.each = table.text("each", "");
  rule.inside = table.text("inside", "");
  rule.split = table.text("split", "");
  append_json_string(rule.split_raw, rule.split);
  rule.common = table.texts("common", {});
  std::vector<Table> events = event_tables(table, shared);
  events.insert(events.begin(), first_events.begin(), first_events.end());
  for (const Table& event : events)
    for (const std::string& channel : event.texts("channels", {""}))
      rule.events.push_back(read_event(event, known, shared, channel));
  shared.events.emplace_back(rule.pattern.text(), std::move(events));
  if (rule.ignore) return rule;
  if (rule.device.empty()) table.refuse("device", "the device's name, as {topic.NAME} or {payload.FIELD}");
  if (rule.confirm.needs_payload()) table.refuse("confirm", "a topic made of {topic} and {topic.NAME} only");
  if (rule.confirm.sample().find_first_of("+#") != std::string::npos)
    table.refuse("confirm", "a topic that can be published to: without + and #");
  if (rule.events.empty()) table.refuse("event", "at least one [[topic.event]]");
  return rule;
}

SourceRule read_source(const Table& table) {
  SourceRule rule;
  if (!table.present()) return rule;
  const std::string kind = table.choice("kind", "plain", {"plain", "numbered", "ring"});
  rule.kind = kind == "ring" ? SourceKind::ring : kind == "numbered" ? SourceKind::numbered : SourceKind::plain;
  rule.optional = table.boolean("optional", false);
  rule.number = table.text("number", "");
  rule.incarnation = table.text("incarnation", "");
  rule.previous = table.text("previous", "");
  rule.name = read_template(table, "name", "", nullptr);
  rule.modulus = table.integer("modulus", 0, {0, std::int64_t{1} << 62});
  rule.lost = table.text("lost", "");
  rule.confirmed = table.text("confirmed", "");
  if (rule.kind != SourceKind::plain && rule.number.empty())
    table.refuse("number", "the field with the source's number");
  if (rule.kind == SourceKind::ring && rule.incarnation.empty())
    table.refuse("incarnation", "the field that is new at every start of a device with a ring");
  return rule;
}

IdentityRule read_identity(const Table& table) {
  IdentityRule rule{table.texts("has", {}), table.texts("any", {}), table.texts("fields", {}),
                    table.boolean("toggles", false)};
  if (rule.has.empty() && rule.any.empty())
    table.refuse("has", "a field that is new in every message, such as a serial number or a time");
  return rule;
}

TimeRule read_time(const Table& table) {
  TimeRule rule = read_time_fields(table);
  const std::int64_t year = table.integer("earliest_year", 2015, {1, 9999});
  rule.earliest = WallMillis{text::days_of({year, 1, 1}) * 86'400'000};
  if (const std::string zone = table.text("zone", ""); !zone.empty()) {
    rule.zone = TimeZone::load(zone);
    if (!rule.zone) table.refuse("zone", fmt::format("a time zone such as \"Europe/Amsterdam\", not '{}'", zone));
  }
  return rule;
}

RepublishRule read_republished(const Table& table) {
  RepublishRule rule;
  if (!table.present()) return rule;
  rule.topic = table.required_text("topic");
  rule.seen = table.text("seen", "");
  rule.fresh = table.texts("fresh", {});
  rule.by_the_bridge = table.texts("by_the_bridge", {});
  return rule;
}

ModelsRule read_models(const Table& table) {
  ModelsRule rule{table.text("field", ""), table.text("list_topic", ""), "", "", table.text("or", "")};
  if (rule.list_topic.empty()) return rule;
  rule.list_name = table.required_text("list_name");
  rule.list_model = table.required_text("list_model");
  return rule;
}

void check_whole(const Table& root, const Mapping& mapping) {
  if (mapping.entities.used() && mapping.hub.name.empty()) root.refuse("hub", "a [hub] beside [entities]");
  if (mapping.topics.empty()) root.refuse("topic", "at least one [[topic]]");
  if (mapping.source.kind == SourceKind::ring && !mapping.identities.empty())
    root.refuse("identity", "none for a source with a ring, whose numbers identify its messages");
  for (const TopicRule& rule : mapping.topics) {
    const bool several = std::any_of(rule.events.begin(), rule.events.end(),
                                     [](const EventRule& e) { return e.go_on || e.others == Others::apart; });
    // A numbered source's number stands for one event: two from one delivery could not both be the next. With
    // Sparkplug's metrics, that event is made of the payload around their list. Elements that have an identity may
    // have numbers of their own.
    const bool own_numbers = !mapping.identities.empty() && mapping.source.incarnation.empty();
    const bool numbered_list =
        mapping.source.kind == SourceKind::numbered && (rule.sparkplug || own_numbers) && rule.split.empty();
    if ((several || (rule.takes_lists() && !numbered_list)) && mapping.source.kind != SourceKind::plain)
      root.refuse("topic", fmt::format("no each, go_on or split with a numbered source, nor fields apart ('{}')",
                                       rule.pattern.text()));
    if (mapping.source.kind == SourceKind::ring && !rule.ignore && rule.confirm.empty())
      root.refuse("topic", fmt::format("a confirm topic for a source with a ring ('{}')", rule.pattern.text()));
  }
}

std::string read_plain_topic(const Table& table, std::string_view key) {
  std::string topic = table.text(key, "");
  if (!topic.empty() && !is_followable(topic)) table.refuse(key, "an MQTT topic without wildcards");
  return topic;
}

// A table that only says how to read entities keeps the topics of the mapping that it extends.
void read_entities(const Table& table, Mapping& mapping) {
  EntitiesRule& rule = mapping.entities;
  // Agents up to 0.9 give entities other keys and fields unless both are set.
  const bool is_literal = table.boolean("literal", rule.used()), is_strict = table.boolean("strict", rule.used());
  const bool decides = std::ranges::any_of(
      table.keys(), [](const std::string& key) { return key != "discovery" && key != "statestream"; });
  if (!decides || table.has("discovery") || table.has("statestream")) {
    rule.discovery = read_plain_topic(table, "discovery");
    rule.statestream = read_plain_topic(table, "statestream");
  }
  rule.detectors = table.texts("detectors", rule.detectors);
  rule.not_detectors = table.texts("not_detectors", rule.not_detectors);
  rule.counters = table.texts("counters", rule.counters);
  rule.returned = table.texts("returned", rule.returned);
  if (table.has("temperature_unit"))
    rule.temperature_unit = table.choice("temperature_unit", "C", {"C", "F", "°C", "°F"});
  if (rule.used() && !(is_literal && is_strict))
    mapping.retired = {"[entities] without `literal` and `strict`", "literal = true and strict = true there"};
}

HubRule read_hub(const Table& table) {
  HubRule rule{table.required_text("name"), read_plain_topic(table, "topic"), table.required_text("stream"),
               table.boolean("retained", true)};
  if (!uplink::valid_event_topic(rule.stream)) table.refuse("stream", "the name of a Kafka topic");
  return rule;
}

// What `root` does not set stays as it is.
void read_settings(const Table& root, Mapping& mapping) {
  mapping.name = root.required_text("name");
  mapping.snapshots = root.boolean("snapshots", mapping.snapshots);
  if (root.has("source")) mapping.source = read_source(root.table("source"));
  auto position = mapping.identities.begin();
  for (const Table& identity : root.tables("identity"))
    position = mapping.identities.insert(position, read_identity(identity)) + 1;
  mapping.charset = root.text("charset", mapping.charset);
  if (!mapping.charset.empty() && !is_known_charset(mapping.charset)) root.refuse("charset", expected_charset);
  if (root.has("time")) mapping.time = read_time(root.table("time"));
  if (root.has("republished")) mapping.republished = read_republished(root.table("republished"));
  if (root.has("models")) mapping.models = read_models(root.table("models"));
  if (root.has("hub")) mapping.hub = read_hub(root.table("hub"));
  if (root.has("entities")) read_entities(root.table("entities"), mapping);
  mapping.device_endings = root.texts("device_endings", mapping.device_endings);
  mapping.ignore_empty = root.boolean("ignore_empty", mapping.ignore_empty);
  mapping.advice = root.text("advice", mapping.advice);
  mapping.device_classes = root.boolean("device_classes", mapping.device_classes);
  for (const char* key : {"successor", "missed_alarms"}) root.ignore(key);  // Copies of former mappings have them.
  for (const std::string& secret : root.texts("secrets", {})) {
    if (secret.find_first_not_of("*#:/") == std::string::npos) root.refuse("secrets", "names, not wildcards alone");
    mapping.secrets.push_back(secret);
  }
}

// The `hide_secrets` of a shipped mapping yields to the fields that an extension names, but still holds for topics.
// Entities are not read by rules, so none of them can be asked for.
void add_hidden_secrets(const Table& root, const std::optional<Table>& base, Mapping& mapping) {
  const bool by_file = root.boolean("hide_secrets", false);
  if (!by_file && !(base && base->boolean("hide_secrets", false))) return;
  std::vector<std::string> common;
  add_common_secrets(common);
  for (const std::string& secret : common) {
    if (by_file || mapping.entities.used() || !any_is_secret(std::vector{secret}, mapping.asked_secrets))
      mapping.secrets.push_back(secret);
    else if (!secret.ends_with(':'))
      mapping.secrets.push_back(secret + '/');
  }
}

// The lines of a table that is there already go before its present ones.
void read_shared_values(const Table& root, Shared& shared) {
  for (const auto& named : root.named_tables("values")) {
    std::vector<ValueRule> lines = read_values(named.second, nullptr);
    const auto known = std::ranges::find_if(shared.values, [&](const auto& one) { return one.first == named.first; });
    if (known == shared.values.end())
      shared.values.emplace_back(named.first, std::move(lines));
    else
      known->second.insert(known->second.begin(), lines.begin(), lines.end());
  }
}

bool is_same_topic(const Table& one, const Table& other) {
  return one.text("pattern", "") == other.text("pattern", "") && one.has("bare") == other.has("bare");
}

// A topic that the base has too keeps its place, so that it does not take the commands which earlier topics ignore.
// With nothing but events it adds those, and otherwise it replaces the base's. New topics go first.
std::vector<TopicRule> read_topics(std::vector<Table> own, const std::vector<Table>& base, Shared& shared) {
  const auto only_selects = [](const std::string& key) { return key == "pattern" || key == "bare" || key == "event"; };
  std::vector<TopicRule> rules, new_rules;
  for (const Table& shipped : base) {
    const auto same = std::ranges::find_if(own, [&](const Table& one) { return is_same_topic(one, shipped); });
    if (same == own.end()) {
      rules.push_back(read_topic(shipped, shared));
      continue;
    }
    if (std::ranges::all_of(same->keys(), only_selects) && !shipped.has("ignore") &&
        same->text("bare", "") == shipped.text("bare", "")) {
      rules.push_back(read_topic(shipped, shared, same->tables("event")));
    } else {
      read_topic(shipped, shared);  // later topics may be the `same_as` it
      rules.push_back(read_topic(*same, shared));
    }
    own.erase(same);
  }
  // A new pattern of the user's means what it says, whatever `device_endings` the base has.
  for (const Table& topic : own) new_rules.emplace_back(read_topic(topic, shared)).spans_levels = base.empty();
  rules.insert(rules.begin(), new_rules.begin(), new_rules.end());
  return rules;
}

std::optional<Table> read_base(const Table& root, const FindShipped& find_shipped) {
  if (!root.has("extends")) return std::nullopt;
  const std::string name = root.text("extends", "");
  if (const auto text = find_shipped ? find_shipped(name) : std::nullopt)
    if (const auto document = config::Document::from_text(*text, name + ".toml")) return document->root();
  root.refuse("extends", "the name of a mapping that ships, such as \"zigbee2mqtt\"");
  return std::nullopt;
}

}  // namespace

Result<Mapping> read_mapping(const config::Document& document, const FindShipped& find_shipped) {
  const Table root = document.root();
  if (root.required_integer("mapping") != mapping_format)
    root.refuse("mapping", fmt::format("format {}, the one this version reads", mapping_format));
  Mapping mapping;
  Shared shared;
  const std::optional<Table> base = read_base(root, find_shipped);
  if (base) {
    mapping.extends = root.text("extends", "");
    mapping.retired = retired_setting("extends", mapping.extends);
    read_settings(*base, mapping);
    read_shared_values(*base, shared);
  }
  read_settings(root, mapping);
  read_shared_values(root, shared);
  mapping.topics = read_topics(root.tables("topic"), base ? base->tables("topic") : std::vector<Table>(), shared);
  mapping.positions = named_positions(mapping);
  check_whole(root, mapping);
  find_asked_secrets(mapping);
  add_hidden_secrets(root, base, mapping);
  TRY(document.finish());
  return mapping;
}

Result<Mapping> read_shipped_mapping(const std::string& name, std::string_view text) {
  const auto document = config::Document::from_text(text, name + ".toml");
  TRY(document);
  auto mapping = read_mapping(*document);
  if (mapping) mapping->retired = retired_setting("mapping", name);
  return mapping;
}

Result<Mapping> load_mapping(const std::string& path, const FindShipped& find_shipped) {
  auto document = config::Document::from_file(path);
  if (!document) return std::move(document).error();
  return read_mapping(*document, find_shipped);
}

}  // namespace edgelog::agent
