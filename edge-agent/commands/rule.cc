#include "edge-agent/commands/rule.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/text/printable.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::commands {
namespace {

Error refusal(std::string reason) { return {Code::invalid, std::move(reason)}; }

std::string excerpt(std::string_view foreign) {
  constexpr std::size_t bytes_max = 64;
  return text::printable(foreign.substr(0, bytes_max));
}

// Each piece between two stars is taken where it occurs first, which leaves the most room for the later ones.
bool fits_level(std::string_view pattern, std::string_view name) {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == name;
  if (!name.starts_with(pattern.substr(0, star))) return false;
  name.remove_prefix(star);
  for (pattern.remove_prefix(star + 1); (star = pattern.find('*')) != std::string_view::npos;
       pattern.remove_prefix(star + 1)) {
    const std::size_t at = name.find(pattern.substr(0, star));
    if (at == std::string_view::npos) return false;
    name.remove_prefix(at + star);
  }
  return name.ends_with(pattern);
}

// A star stays within its level, so that a sender cannot reach the topics below a device's.
bool fits(std::string_view pattern, std::string_view name) {
  if (std::ranges::count(pattern, '/') != std::ranges::count(name, '/') || name.ends_with('/')) return false;
  while (!name.empty()) {
    const std::string_view level = text::take_until(name, '/');
    if (level.empty() || !fits_level(text::take_until(pattern, '/'), level)) return false;
  }
  return true;
}

// MQTT 5, 1.5.4: a server may close the connection for a control character or a non-character.
bool is_mqtt_text(std::string_view utf8) {
  if (!text::is_utf8(utf8)) return false;
  while (!utf8.empty()) {
    const char32_t c = text::take_character(utf8);
    if (c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffe) == 0xfffe) return false;
  }
  return true;
}

// These return the value as it is published, or what was expected.
Result<std::string> checked(const NumberField& field, const json::Value& value) {
  const bool is_number = value.kind == json::Kind::number && text::is_json_number(value.text);
  const auto number = is_number ? text::to_number<double>(value.text) : std::nullopt;
  if (number && *number >= field.min && *number <= field.max) return std::string(value.text);
  return refusal(fmt::format("a number from {} to {}", field.min, field.max));
}

Result<std::string> checked(const ChoiceField& field, const json::Value& value) {
  if (value.kind == json::Kind::string && std::ranges::count(field.one_of, value.text) > 0)
    return json::quoted(value.text);
  return refusal(fmt::format("one of \"{}\"", fmt::join(field.one_of, "\", \"")));
}

Result<std::string> checked(const BooleanField&, const json::Value& value) {
  if (value.kind == json::Kind::boolean) return std::string(value.text);
  return refusal("true or false");
}

Result<std::string> payload_for(const Rule& rule, std::string_view device, std::string_view value) {
  const auto object = json::Object::parse(value);
  if (!object || object->fields().empty()) return refusal("expected a JSON object with at least one field");
  json::Builder payload;
  PayloadShape::Values values;
  for (const json::Field& field : *object) {
    const auto allowed = rule.fields.find(field.name);
    if (allowed == rule.fields.end()) {
      std::vector<std::string_view> names;
      for (const auto& known : rule.fields) names.push_back(known.first);
      return refusal(fmt::format("the site allows no field {}, only {}", excerpt(field.name), fmt::join(names, ", ")));
    }
    if (values.contains(field.name)) return refusal(fmt::format("{} occurs twice", field.name));
    const auto written = std::visit([&](const auto& kind) { return checked(kind, field.value); }, allowed->second);
    if (!written)
      return refusal(
          fmt::format("{}: expected {}, got {}", field.name, written.error().what, excerpt(field.value.raw)));
    payload.raw(field.name, *written);
    values[std::string(field.name)] = {*written, std::string(field.value.text)};
  }
  if (!rule.payload) return payload.json();
  if (!rule.fields.contains("device")) values["device"] = {json::quoted(device), std::string(device)};
  return rule.payload->fill(values);
}

}  // namespace

bool is_publishable(std::string_view mqtt_topic) {
  return !mqtt_topic.empty() && !mqtt_topic.starts_with('$') &&
         mqtt_topic.find_first_of("+#") == std::string_view::npos && is_mqtt_text(mqtt_topic);
}

std::string with_device(std::string text, std::string_view device) {
  for (std::size_t at = 0; (at = text.find(device_placeholder, at)) != std::string::npos; at += device.size())
    text.replace(at, device_placeholder.size(), device);
  return text;
}

Result<Publication> admit(std::span<const Rule> rules, std::string_view topic, std::string_view device,
                          std::string_view value) {
  if (!is_publishable(device))
    return refusal("expected a device's name without +, #, a control character or a leading $");
  if (device.find('/') != std::string_view::npos && std::ranges::none_of(rules, &Rule::slashes))
    return refusal("expected a device's name without /, since no [[command]] table of the site has slashes = true");
  const auto rule = std::ranges::find_if(rules, [&](const Rule& one) {
    return one.topic == topic && std::ranges::any_of(one.devices, [&](const auto& name) { return fits(name, device); });
  });
  if (rule == rules.end())
    return refusal(fmt::format("no [[command]] table of the site names the device {} for {}", excerpt(device), topic));
  auto payload = TAKE(payload_for(*rule, device, value));
  Publication publication{
      &*rule, with_device(rule->publish, device), std::move(payload), {}, with_device(rule->online, device)};
  for (const std::string& login : rule->logins) publication.logins.push_back(with_device(login, device));
  return publication;
}

}  // namespace edgelog::commands
