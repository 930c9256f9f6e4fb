#include "edge-agent/mapping/mapping_events.h"

#include <algorithm>

#include "common/uplink/names.h"
#include "edge-agent/core/refusals.h"
#include "edge-agent/mapping/mapping_observer.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/mapping_value.h"

namespace edgelog::agent {
namespace {

std::optional<std::string_view> text_to_compare(std::string_view name, const Template::Inputs& inputs) {
  constexpr std::string_view of_topic = "topic.";
  if (name.starts_with(of_topic)) return inputs.captures->find(name.substr(of_topic.size()));
  const JsonField* field = inputs.payload->find(name);
  return field == nullptr ? std::nullopt : std::optional(field->text);
}

bool applies(const EventRule& rule, const Template::Inputs& inputs) {
  const auto there = [&](const std::string& name) { return present(*inputs.payload, name); };
  if (!std::ranges::all_of(rule.has, there) || std::ranges::any_of(rule.unless, there)) return false;
  if (!rule.any.empty() && std::ranges::none_of(rule.any, there)) return false;
  for (const auto& [name, texts] : rule.when) {
    const JsonField* field = inputs.payload->find(name);
    if (field == nullptr || !listed(texts, field->text)) return false;
  }
  return std::ranges::all_of(rule.like, [&](const auto& condition) {
    const auto text = text_to_compare(condition.first, inputs);
    return text && fits_any(condition.second, *text);
  });
}

// "/" and the name of the sensor, or nothing.
std::string sensor_of(const EventRule& rule, const Template::Inputs& inputs) {
  for (const Template& candidate : rule.sensor)
    if (std::string sensor = "/"; candidate.render(inputs, sensor)) return sensor;
  return {};
}

// The place of the next event, with its key and stream; null if the message had to be refused.
MappedEvent* begin_event(const EventRule& rule, const Template::Inputs& inputs, std::string_view sensor, Mapped& out) {
  if (out.events.size() <= out.count) out.events.emplace_back();
  MappedEvent& made = out.events[out.count];
  made.stream.clear();
  if (!rule.stream.render(inputs, made.stream) || !uplink::valid_event_topic(made.stream)) {
    out.refuse(refusals::no_valid_stream, made.stream);
    return nullptr;
  }
  if (sensor.size() > sensor_name_max) {
    out.refuse("sensor name too long");
    return nullptr;
  }
  made.key.assign(out.key).append(sensor);
  return &made;
}

void add_readings(const EventRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                  Mapped& out) {
  const std::string sensor = sensor_of(rule, inputs);
  for (Reading& reading : readings_of(rule, inputs, told)) {
    const std::string name = reading.name.empty() ? sensor : sensor + '/' + std::string(reading.name);
    MappedEvent* made = begin_event(rule, inputs, name, out);
    if (made == nullptr) return;
    if (!reading.stream.empty()) made->stream = reading.stream;
    made->value = std::move(reading.value);
    ++out.count;
  }
}

// False if the rule found nothing in the message, so that later rules get their turn.
bool add_event(const EventRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
               Mapped& out) {
  MappedEvent* made = begin_event(rule, inputs, sensor_of(rule, inputs), out);
  if (made == nullptr) return true;
  if (const ValueFault fault = write_value(rule, inputs, told, made->value); !fault.reason.empty()) {
    out.refuse(fault.reason, std::string(fault.field));
    return true;
  }
  if (made->value == "{}" && (inputs.payload->bare || rule.others == Others::none)) return false;
  ++out.count;
  return true;
}

}  // namespace

bool make_events(const TopicRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                 Mapped& out) {
  if (inputs.observer != nullptr) inputs.observer->on_event_fields(rule, *inputs.payload);
  bool understood = false;
  for (const EventRule& event : rule.events) {
    if (!applies(event, inputs)) continue;
    if (event.ignore) return true;
    if (event.others == Others::apart)
      add_readings(event, inputs, told, out);
    else if (!add_event(event, inputs, told, out))
      continue;
    understood = true;
    out.heartbeat = event.heartbeat && out.count == 1;
    if (!event.go_on || out.verdict == Mapped::Verdict::refused) break;
  }
  return understood;
}

}  // namespace edgelog::agent
