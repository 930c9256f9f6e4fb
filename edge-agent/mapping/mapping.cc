#include "edge-agent/mapping/mapping.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>

#include "common/uplink/names.h"
#include "edge-agent/core/refusals.h"
#include "edge-agent/mapping/device_levels.h"
#include "edge-agent/mapping/mapping_events.h"
#include "edge-agent/mapping/mapping_observer.h"
#include "edge-agent/mapping/mapping_parts.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view not_an_object = "not a JSON object";

// A whole number that is not negative, also as text: leading zeros are not told apart.
bool read_count(const JsonField& field, std::int64_t& out) {
  const std::string_view text = field.text;
  const auto [at, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc{} && at == text.data() + text.size() && out >= 0;
}

bool refuse(Mapped& out, std::string_view reason, std::string_view detail) {
  out.refuse(reason, std::string(detail));
  return false;
}

// {pairs.FIELD}, or with `first_name` {first.FIELD}.
std::string members_as_text(const JsonObject& payload, const std::string& name, bool first_name) {
  std::string text;
  const auto object = std::ranges::find(payload.fields, name, &JsonField::name);
  if (object == payload.fields.end() || object->kind != JsonKind::object) return text;
  for (auto member = object + 1; member != payload.fields.end() && member->depth > object->depth; ++member) {
    if (member->depth > object->depth + 1 || member->name.size() <= name.size()) continue;
    text.append(text.empty() ? "" : ",").append(member->name.substr(name.size() + 1));
    if (first_name) break;
    text.append(1, '=').append(member->text);
  }
  return text;
}

}  // namespace

void Mapped::refuse(std::string_view why, std::string about) {
  verdict = Verdict::refused;
  reason = why;
  detail = std::move(about);
  identity.reset();
  count = 0;
}

Result<Template> Template::parse(std::string_view text) {
  Template result;
  while (!text.empty()) {
    const std::size_t open = text.find('{');
    if (open != 0) {
      result.parts_.push_back({Part::Kind::literal, std::string(text.substr(0, open))});
      text = open == std::string_view::npos ? std::string_view{} : text.substr(open);
      continue;
    }
    const std::size_t close = text.find('}');
    if (close == std::string_view::npos) return Error{Code::invalid, "a closing '}'"};
    const std::string_view name = text.substr(1, close - 1);
    text.remove_prefix(close + 1);
    if (name == "site") {
      result.parts_.push_back({Part::Kind::site, {}});
    } else if (name == "topic") {
      result.parts_.push_back({Part::Kind::topic, {}});
    } else if (name.starts_with("topic.") && name.size() > 6) {
      result.parts_.push_back({Part::Kind::capture, std::string(name.substr(6))});
    } else if (name.starts_with("payload.") && name.size() > 8) {
      result.parts_.push_back({Part::Kind::field, std::string(name.substr(8))});
    } else if ((name.starts_with("pairs.") || name.starts_with("first.")) && name.size() > 6) {
      result.parts_.push_back(
          {name.front() == 'p' ? Part::Kind::pairs : Part::Kind::first, std::string(name.substr(6))});
    } else {
      return Error{Code::invalid, "{site}, {topic}, {topic.NAME} or {payload.FIELD}"};
    }
  }
  return result;
}

bool Template::needs_payload() const {
  return std::any_of(parts_.begin(), parts_.end(), [](const Part& p) { return p.reads_payload(); });
}

std::vector<std::string> Template::fields() const {
  std::vector<std::string> names;
  for (const Part& part : parts_)
    if (part.reads_payload()) names.push_back(part.text);
  return names;
}

std::string Template::sample() const {
  std::string out;
  for (const Part& part : parts_) out += part.kind == Part::Kind::literal ? part.text : "x";
  return out;
}

std::string_view Template::unknown_capture(const TopicPattern& pattern) const {
  for (const Part& part : parts_)
    if (part.kind == Part::Kind::capture && !pattern.has(part.text)) return part.text;
  return {};
}

bool Template::render(const Inputs& inputs, std::string& out) const {
  for (const Part& part : parts_) {
    std::string_view text = part.text;
    if (part.kind == Part::Kind::site) text = inputs.site;
    if (part.kind == Part::Kind::topic) text = inputs.topic;
    if (part.kind == Part::Kind::capture) text = inputs.captures->find(part.text);
    if (part.kind == Part::Kind::field) {
      const JsonField* field = inputs.payload == nullptr ? nullptr : inputs.payload->find(part.text);
      if (field == nullptr || (field->kind != JsonKind::string && field->kind != JsonKind::number)) return false;
      text = field->text;
    }
    std::string members;
    if (part.kind == Part::Kind::pairs || part.kind == Part::Kind::first) {
      if (inputs.payload == nullptr) return false;
      text = members = members_as_text(*inputs.payload, part.text, part.kind == Part::Kind::first);
    }
    if (text.empty()) return false;
    out += text;
  }
  return true;
}

const TopicRule* Mapping::match(std::string_view topic, Captures& captures, bool bare) const {
  const DeviceLevels device = find_device_levels(*this, topic);
  for (const TopicRule& rule : topics) {
    const bool spans = device.count > 1 && rule.spans_levels && rule.pattern.has_device_at(device.first);
    if ((bare || rule.bare.empty()) && rule.pattern.match(topic, captures, spans ? device.count : 1)) return &rule;
  }
  return nullptr;
}

void Mapping::name_device(const TopicRule& rule, const Template::Inputs& inputs, Mapped& out) const {
  out.device.clear();
  bool named = rule.device.render(inputs, out.device);
  for (auto other = rule.or_device.begin(); !named && other != rule.or_device.end(); ++other) {
    out.device.clear();
    named = other->render(inputs, out.device);
  }
  // Half a name, or one too long, names nobody.
  if (!named || out.device.size() > device_name_max) out.device.clear();
  out.key.clear();
  out.key += inputs.site;
  out.key += '/';
  out.key += out.device;
}

std::vector<std::string> Mapping::filters() const {
  std::vector<std::string> all;
  for (const TopicRule& rule : topics)
    if (!rule.ignore) all.insert(all.end(), rule.filters.begin(), rule.filters.end());
  if (!models.list_topic.empty()) all.push_back(models.list_topic);
  for (const std::string* base : {&entities.discovery, &entities.statestream})
    if (!base->empty() && !listed(all, *base + "/#")) all.push_back(*base + "/#");
  return without_covered(all);
}

bool Mapping::read_source(const Template::Inputs& inputs, Mapped& out) const {
  const JsonObject& payload = *inputs.payload;
  if (source.kind == SourceKind::plain) return true;
  if (!source.name.render(inputs, out.source.name)) out.source.name.clear();
  const JsonField* number = payload.find(source.number);
  const JsonField* boot = source.incarnation.empty() ? nullptr : payload.find(source.incarnation);
  std::int64_t value = 0;
  if (boot != nullptr) {
    if (!read_count(*boot, value)) return refuse(out, "wrong type", source.incarnation);
    fmt::format_to(std::back_inserter(out.source.incarnation), "{}", value);
  }
  if (number == nullptr) {
    if (is_notice(payload)) return true;
    out.source.incarnation.clear();
    return source.optional || refuse(out, "field missing", source.number);
  }
  // An identity finds the repeats, so an odd number need not cost the event.
  if (!read_count(*number, value)) return out.identity || refuse(out, "wrong type", source.number);
  if (source.modulus != 0 && value >= source.modulus) return refuse(out, "number out of range", source.number);
  out.source.number = value;
  out.source.kind = source.kind == SourceKind::ring && boot == nullptr ? SourceKind::numbered : source.kind;
  out.numbered = true;
  const JsonField* previous = source.previous.empty() ? nullptr : payload.find(source.previous);
  if (previous != nullptr && read_count(*previous, value) && value < out.source.number) out.source.previous = value;
  return true;
}

void Mapping::read_identity(const JsonObject& payload, Mapped& out) const {
  const auto there = [&](const std::string& field) {
    return present(payload, field) && !payload.find(field)->text.empty();
  };
  const auto rule = std::ranges::find_if(identities, [&](const IdentityRule& one) {
    return std::ranges::all_of(one.has, there) && (one.any.empty() || std::ranges::any_of(one.any, there));
  });
  if (rule == identities.end()) return;
  std::string text = out.device;
  for (const auto* fields : {&rule->has, &rule->any, &rule->fields})
    for (const std::string& field : *fields)
      text.append(1, '\0').append(there(field) ? payload.find(field)->text : std::string_view());
  out.identity = uplink::sha256_prefix(text);
  out.toggles = rule->toggles;
}

// {"boot": 7, "confirmed": 2, "lost": 9}: it has an incarnation and no number of its own.
bool Mapping::is_notice(const JsonObject& payload) const {
  return source.kind == SourceKind::ring && !source.confirmed.empty() && present(payload, source.confirmed) &&
         present(payload, source.incarnation) && payload.find(source.number) == nullptr;
}

void Mapping::read_notice(const JsonObject& payload, Mapped& out) const {
  out.verdict = Mapped::Verdict::notice;
  out.notice = {};
  if (!read_count(*payload.find(source.confirmed), out.notice.confirmed_through))
    return static_cast<void>(refuse(out, "wrong type", source.confirmed));
  out.notice.lost_through = out.notice.confirmed_through;
  const JsonField* lost = source.lost.empty() ? nullptr : payload.find(source.lost);
  if (lost == nullptr || lost->kind == JsonKind::null) return;
  if (!read_count(*lost, out.notice.lost_through) || out.notice.lost_through < out.notice.confirmed_through)
    refuse(out, "wrong type", source.lost);
}

const std::vector<std::string>& Mapping::read_time(const TimeRule& rule, const Template::Inputs& inputs, WallMillis now,
                                                   Mapped& out) const {
  const JsonObject& payload = *inputs.payload;
  static const std::vector<std::string> none;
  out.time = {};
  const auto complete = [&](const std::vector<std::string>& names) {
    return !names.empty() && std::ranges::all_of(names, [&](const auto& one) { return present(payload, one); });
  };
  const std::vector<std::string>* fields = &rule.fields;
  for (auto next = rule.or_fields.begin(); !complete(*fields); fields = &*next++)
    if (next == rule.or_fields.end()) return none;
  std::string joined;
  for (const auto& wanted : *fields) joined.append(joined.empty() ? "" : " ").append(payload.find(wanted)->text);
  out.time = rule.pattern ? read_device_time(joined, *rule.pattern, time.earliest, now, time.zone.get())
                          : read_device_time(joined, rule.format, time.earliest, now, time.zone.get());
  if (inputs.observer != nullptr) inputs.observer->on_time(joined, out.time);
  return out.time.at ? *fields : none;
}

void Mapping::apply(const TopicRule& rule, const Template::Inputs& inputs, WallMillis now, Mapped& out) const {
  const JsonObject& payload = *inputs.payload;
  out.verdict = Mapped::Verdict::events;
  out.count = 0;
  out.confirm.clear();
  out.reason = {};
  out.detail.clear();
  out.numbered = out.toggles = out.heartbeat = false;
  out.identity.reset();
  out.source = {};
  name_device(rule, inputs, out);
  if (out.device.empty()) {
    std::string full;
    const bool named = rule.device.render(inputs, full);
    const std::string_view reason = payload.bare ? not_an_object : refusals::no_device_name;
    return static_cast<void>(refuse(out, named ? "device name too long" : reason, inputs.topic));
  }
  static_cast<void>(rule.confirm.render(inputs, out.confirm));
  read_identity(payload, out);
  // Sparkplug's number belongs to the payload itself, not to the metrics in its list.
  const bool is_metric = rule.sparkplug && payload.outer != nullptr;
  if (!is_metric && !read_source(inputs, out)) return;
  if (out.confirm.empty() && out.source.kind == SourceKind::ring) out.source.kind = SourceKind::numbered;
  const std::vector<std::string>& told = read_time(rule.time ? *rule.time : time, inputs, now, out);
  if (is_notice(payload)) return read_notice(payload, out);
  bool understood = false;
  if (payload.outer != nullptr || (rule.inside.empty() && rule.split.empty())) {
    understood = make_events(rule, inputs, told, out);
  } else {
    for (const JsonObject& part : parts_of(rule, payload)) {
      understood |= make_events(
          rule, {inputs.site, inputs.topic, inputs.captures, &part, {}, inputs.model, inputs.observer}, told, out);
      if (out.verdict == Mapped::Verdict::refused) return;
    }
  }
  if (out.verdict == Mapped::Verdict::refused || out.count > 0) return;
  // A numbered message that is left out would look like a lost one.
  if (understood && !out.numbered)
    out.verdict = Mapped::Verdict::ignored;
  else
    refuse(out, payload.bare ? not_an_object : "no rule for this payload", inputs.topic);
}

}  // namespace edgelog::agent
