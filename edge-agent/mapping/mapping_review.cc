#include "edge-agent/mapping/mapping_review.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "common/text/strings.h"
#include "edge-agent/mapping/mapping_lists.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/model_fields.h"
#include "edge-agent/mapping/units.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t review_examples_max = 5, review_example_bytes_max = 60, review_names_max = 2000;
constexpr double room_temperature_c_max = 120;

std::string_view name_of_kind(JsonKind kind) {
  switch (kind) {
    case JsonKind::boolean: return "boolean";
    case JsonKind::number: return "number";
    case JsonKind::string: return "string";
    case JsonKind::array: return "array";
    default: return "object";
  }
}

JsonKind kind_of_json(std::string_view json) {
  if (json == "true" || json == "false") return JsonKind::boolean;
  if (json.starts_with('"')) return JsonKind::string;
  if (json.starts_with('[')) return JsonKind::array;
  return json.starts_with('{') ? JsonKind::object : JsonKind::number;
}

// Empty if the line has left the value out on purpose.
std::string why_not_converted(const ValueRule& line, std::string_view unit, Misfit misfit) {
  switch (misfit) {
    case Misfit::none:
    case Misfit::no_reading: return {};
    case Misfit::out_of_range: return "the result is beyond its `min` or `max`";
    case Misfit::not_in_map: return "its `map` does not list that";
    case Misfit::no_unit:
      return fmt::format("the message names no unit in {}; set `from` if the device then means a certain one",
                         line.unit_field);
    case Misfit::unknown_unit: return fmt::format("the unit \"{}\" is not {}", unit, expected_units(line.name));
    case Misfit::wrong_kind: break;
  }
  if (line.kind == JsonKind::boolean) return "that is neither true nor false; give the line a `map`";
  if (line.digits != Digits::decimal) return "that is no hexadecimal number of at most 16 digits";
  if (line.kind != JsonKind::number) return fmt::format("that is no {}", name_of_kind(*line.kind));
  return "that is no number, or has another unit; list it in `no_reading` if it means none";
}

// Empty if the stored value looks right.
std::string why_suspect(const ValueRule& line, std::string_view unit, std::string_view json) {
  const auto wanted = kind_in_model(line.name);
  if (wanted && *wanted != kind_of_json(json))
    return fmt::format("the event model wants a {} there; {}", name_of_kind(*wanted),
                       line.text.empty() ? "set `kind` or `map`, or choose another name"
                                         : "use `field`, or write a constant as `text = true` or `text = 1`");
  if (!line.from.empty() && unit.empty())
    return "the message names no unit, so the number was not converted; use `unit_field`";
  if (wanted && !unit.empty() && names_a_unit(line.name) && find_unit(line.name, unit) == nullptr)
    return fmt::format("{} is a unit of another quantity", unit);
  if (line.name == "result" && json != R"("granted")" && json != R"("denied")")
    return R"(the event model wants "granted" or "denied" there; give the line a `map`)";
  const auto number = text::to_number<double>(json);
  if (!wanted || !number) return {};
  const bool is_extreme = line.name.ends_with("_c") && std::abs(*number) > room_temperature_c_max;
  return is_extreme || !is_possible_reading(line.name, *number)
             ? "that is an unlikely reading; check `factor`, `from` and `no_reading`"
             : "";
}

std::string_view why_untrusted(ClockTrust trust) {
  switch (trust) {
    case ClockTrust::unreadable: return "it does not fit the `format` of the mapping's time, or its `zone`";
    case ClockTrust::local: return "it names no zone, and was taken for UTC; set `zone` under [time], or --time-zone";
    case ClockTrust::unset: return "it lies before `earliest_year`; check the `format`, or the device's clock";
    case ClockTrust::ahead: return "it lies in the future; check the `format` and the `zone`, or the device's clock";
    default: return {};
  }
}

// These names are harmless for other makers, so they are not among the common secrets.
bool looks_like_door_code(const JsonField& field) {
  constexpr std::size_t code_digits_min = 4;
  return field.text.size() >= code_digits_min && std::ranges::all_of(field.text, text::is_digit) &&
         fits_any({"code", "pin", "*_pin", "*pinnumber", "*pin_number", "*door*code", "*access*code", "*keypad*"},
                  field.name.substr(field.name.rfind('.') + 1));
}

std::set<std::string> payload_fields(const std::vector<std::string>& names, const std::set<std::string>& except) {
  std::set<std::string> fields;
  for (const std::string& name : names)
    if (!name.empty() && !name.starts_with("topic.") && !except.contains(name)) fields.insert(name);
  return fields;
}

}  // namespace

MappingReview::MappingReview(const Mapping& mapping, const Mapping& shipped) : mapping_(mapping) {
  std::set<std::string> shipped_fields;
  for (const TopicRule& rule : shipped.topics) {
    shipped_patterns_.insert(rule.pattern.text());
    shipped_fields.merge(payload_fields(message_fields(shipped, rule), {}));
    shipped_fields.merge(payload_fields(event_fields(rule), {}));
    for (const EventRule& event : rule.events)
      for (const ValueRule& line : event.value) shipped_lines_.emplace(line.name, line.field);
  }
  for (const TopicRule& rule : mapping.topics)
    if (!rule.ignore)
      unseen_[&rule] = {payload_fields(message_fields(mapping, rule), shipped_fields),
                        payload_fields(event_fields(rule), shipped_fields)};
}

void MappingReview::on_message(const TopicRule& rule, const JsonObject& payload) {
  Unseen& unseen = unseen_[&rule];
  unseen.had_message = true;
  std::erase_if(unseen.message_fields, [&](const std::string& name) { return payload.find(name) != nullptr; });
  if (list_of_messages(rule, payload) != nullptr) unseen.message_fields.erase(rule.each);
  const bool is_own = !shipped_patterns_.contains(rule.pattern.text());
  for (const JsonField& field : payload.fields) {
    if (seen_names_.size() < review_names_max) seen_names_.emplace(field.name);
    if (is_own && looks_like_door_code(field))
      note("a door code may be stored from the field", "if it is one, add the last part of that name to `secrets`",
           field.name);
  }
}

void MappingReview::on_event_fields(const TopicRule& rule, const JsonObject& fields) {
  Unseen& unseen = unseen_[&rule];
  unseen.had_event_fields = true;
  std::erase_if(unseen.event_fields, [&](const std::string& name) { return fields.find(name) != nullptr; });
}

void MappingReview::on_value(const ValueRule& line, const JsonField& field, std::string_view unit,
                             const Converted& result) {
  // Built-in lines try one field in several forms, such as a number and a list of phases.
  const bool is_shipped = shipped_lines_.contains({line.name, line.field});
  if (is_shipped && (result.fits() || !names_a_unit(line.name) || field.kind >= JsonKind::array)) return;
  if (result.fits())
    note(fmt::format("{} may be wrong where {} is", line.name, field.name), why_suspect(line, unit, result.json),
         field.raw);
  else
    note(fmt::format("{} is left out where {} is", line.name, field.name), why_not_converted(line, unit, result.misfit),
         field.raw);
}

void MappingReview::on_text(const ValueRule& line, std::string_view json) {
  if (!shipped_lines_.contains({line.name, line.field}))
    note(fmt::format("{} may be wrong where its `text` is", line.name), why_suspect(line, {}, json), json);
}

void MappingReview::on_time(std::string_view text, const DeviceTime& time) {
  note("the device's time is not trusted where it is", std::string(why_untrusted(time.trust)), text);
}

void MappingReview::note(std::string subject, std::string why, std::string_view example) {
  if (why.empty() || examples_.size() >= review_names_max) return;
  std::set<std::string>& examples = examples_[{std::move(subject), std::move(why)}];
  std::string_view shown = example.substr(0, review_example_bytes_max);
  while (!is_utf8(shown)) shown.remove_suffix(1);
  if (examples.size() < review_examples_max)
    examples.insert(fmt::format("{}{}", shown, shown.size() < example.size() ? "..." : ""));
}

std::string MappingReview::hint_for(const std::string& field) const {
  const auto last_name = [](std::string_view path) { return text::lower_case(path.substr(path.rfind('.') + 1)); };
  if (any_is_secret(mapping_.secrets, {last_name(field)})) return " (the mapping removes it as a secret)";
  if (seen_names_.contains(field)) return " (it lies in another topic, or outside of `inside` and not in `common`)";
  const auto alike =
      std::ranges::find_if(seen_names_, [&](const std::string& seen) { return last_name(seen) == last_name(field); });
  return alike == seen_names_.end() ? "" : fmt::format(" (but one had {})", *alike);
}

void MappingReview::note_unseen(const TopicRule& rule, const Unseen& unseen, std::vector<std::string>& out) const {
  const std::string& pattern = rule.pattern.text();
  if (!unseen.had_message) {
    if (!shipped_patterns_.contains(pattern)) out.push_back(fmt::format("no message fitted the pattern {}", pattern));
    return;
  }
  std::set<std::string> fields = unseen.message_fields;
  if (unseen.had_event_fields) fields.insert(unseen.event_fields.begin(), unseen.event_fields.end());
  for (const std::string& field : fields)
    out.push_back(fmt::format("no message on {} had the field {}{}", pattern, field, hint_for(field)));
}

std::vector<std::string> MappingReview::findings() const {
  std::vector<std::string> all;
  for (const auto& [rule, unseen] : unseen_) note_unseen(*rule, unseen, all);
  for (const auto& [about, examples] : examples_)
    all.push_back(fmt::format("{} {}: {}", about.first, fmt::join(examples, " or "), about.second));
  return all;
}

}  // namespace edgelog::agent
