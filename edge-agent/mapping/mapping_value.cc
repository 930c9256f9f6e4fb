#include "edge-agent/mapping/mapping_value.h"
#include "common/text/secrets.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping_observer.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/mapping_types.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view extra_field = "extra";

class ValueWriter {
 public:
  ValueWriter(const EventRule& rule, const Template::Inputs& inputs, std::string& value)
      : rule_(rule), inputs_(inputs), fields_(inputs.payload->fields), done_(fields_.size()), value_(value) {
    value_ = "{";
  }

  ValueFault named(const ValueRule& part) {
    if (!part.text.empty()) {
      std::string text;
      if (!part.text.render(inputs_, text)) return {};
      begin(part.name);
      const std::size_t start = value_.size();
      if (part.text_is_json)
        value_ += text;
      else
        append_json_string(value_, text);
      if (inputs_.observer != nullptr) inputs_.observer->on_text(part, std::string_view(value_).substr(start));
      return {};
    }
    const JsonField* field = find(part.field);
    if (field == nullptr && !part.or_field.empty()) field = find(part.or_field);
    if (field != nullptr) return converted(part, field);
    if (part.fallback.empty()) return {};
    begin(part.name);
    value_ += part.fallback;
    return {};
  }

  // As named(), for the event model: a value of another type is no fault, and stays among the other fields.
  void typed(const ValueRule& part) {
    if (listed(written_, part.name) || !applies(part)) return;
    const std::size_t before = value_.size();
    const bool apart = rule_.others == Others::apart;
    lacks_reading_ = is_null(part.field) || is_null(part.or_field);
    if (!part.text.empty()) {
      named(part);
    } else if (!write_typed(part, find(part.field)) && !write_typed(part, find(part.or_field))) {
      // A sensor that reports null or a placeholder has failed, and its last reading no longer holds.
      const bool null = apart && !part.keep && lacks_reading_;
      if (null) write(part.name, "null");
      if (!null && !part.fallback.empty() && !present(*inputs_.payload, part.field)) write(part.name, part.fallback);
    }
    if (value_.size() > before) written_.push_back(part.name);
  }

  // What the detectors say that report in this field. "unavailable" neither raises nor ends an alarm.
  void alarms(const JsonField& field) {
    for (const Detector& detector : inputs_.detectors) {
      if (detector.field.empty() ? !inputs_.payload->bare : detector.field != field.name) continue;
      const std::string said = text::lower_case(field.text);
      const bool on = said == text::lower_case(detector.on);
      if (listed(written_, detector.alarm) || (!on && said != text::lower_case(detector.off))) continue;
      write(detector.alarm, on ? "true" : "false");
      written_.push_back(detector.alarm);
      if (on && detector.momentary && !listed(written_, "momentary")) write(written_.emplace_back("momentary"), "true");
    }
  }

  void extra() {
    const std::size_t before = value_.size();
    write(extra_field, "{");
    const std::size_t empty = value_.size();
    others(0);
    close_unless_empty(empty, before);
  }

  // Each field that is not done yet: a simple one as `state` and `value`, an object or list within `extra`.
  void others_apart(std::vector<Reading>& readings) {
    for (std::size_t at = 0; at < fields_.size(); at = end_of(at)) {
      const JsonField& field = fields_[at];
      if (done_[at]) continue;
      if (field.kind == JsonKind::null) {
        write("state", "null");
      } else if (const auto state = as_json_text(field)) {
        write("state", *state);
        if (const auto number = as_measurement(field.text)) write("value", *number);
        written_.clear();  // each reading is an event of its own
        alarms(field);
      } else {
        write(extra_field, "{");
        const std::size_t empty = value_.size();
        other(at);
        close_unless_empty(empty, 1);
      }
      hand_over(field.name, {}, readings);
    }
  }

  // Makes a reading of what was written since the last one.
  void hand_over(std::string_view name, std::string_view stream, std::vector<Reading>& readings) {
    if (value_.size() == 1) return;
    join_lines(value_ += '}');
    readings.push_back({name == "state" ? std::string_view() : name, stream, std::exchange(value_, "{")});
  }

  ValueFault converted(const ValueRule& part, const JsonField* field) {
    std::string_view json = field->raw;
    std::string quoted;
    JsonKind kind = field->kind;
    if (part.kind == JsonKind::string && (kind == JsonKind::number || kind == JsonKind::boolean)) {
      append_json_string(quoted, field->raw);
      json = quoted;
      kind = JsonKind::string;
    } else if (part.kind == JsonKind::number && is_numeric(*field)) {
      json = field->text;
      kind = JsonKind::number;
    }
    ValueFault fault;
    if (part.kind && kind != *part.kind) fault = {"wrong type", part.field};
    if (fault.reason.empty() && !part.map.empty()) {
      const auto entry =
          std::find_if(part.map.begin(), part.map.end(), [&](const auto& e) { return e.first == field->text; });
      if (entry == part.map.end())
        fault = {"unexpected value", part.field};
      else
        json = entry->second;
    }
    if (inputs_.observer != nullptr) {
      const Misfit misfit = part.kind && kind != *part.kind ? Misfit::wrong_kind : Misfit::not_in_map;
      tell_observer(part, *field, {}, {fault.reason.empty() ? Misfit::none : misfit, std::string(json)});
    }
    // One odd value does not cost the others: it stays under its own name, unless the event is about it.
    if (!fault.reason.empty()) return rule_.rest && !listed(rule_.has, part.field) ? ValueFault{} : fault;
    begin(part.name);
    value_ += json;
    mark_done(field);
    return {};
  }

  void leave_out(const std::vector<std::string>& names) {
    for (const JsonField& field : fields_)
      if (listed(names, field.name)) mark_done(&field);
  }

  // What the rule drops, and the secrets that the mapping reads but does not store.
  void leave_out(const EventRule& rule) {
    leave_out(rule.drop);
    for (const JsonField& field : fields_)
      if (listed(rule.asked_secrets, field.name) &&
          !text::is_gpio_pin(field.name.substr(field.name.rfind('.') + 1), field.raw))
        mark_done(&field);
  }

  // What is not done yet, of the object whose members begin at `at`.
  void others(std::size_t at) {
    const int depth = at < fields_.size() ? fields_[at].depth : 1;
    for (; at < fields_.size() && fields_[at].depth == depth; at = end_of(at)) other(at);
  }

 private:
  std::size_t end_of(std::size_t at) const {
    std::size_t end = at + 1;
    while (end < fields_.size() && fields_[end].depth > fields_[at].depth) ++end;
    return end;
  }

  void other(std::size_t at) {
    const JsonField& field = fields_[at];
    const auto end = done_.begin() + static_cast<std::ptrdiff_t>(end_of(at));
    const bool touched = std::find(done_.begin() + static_cast<std::ptrdiff_t>(at), end, true) != end;
    if (!touched || (field.kind == JsonKind::array && !done_[at]))  // a list keeps all of its elements
      whole(field);
    else if (!done_[at])
      part_of(field, at + 1);
  }

  bool applies(const ValueRule& part) const {
    const auto there = [&](const std::string& name) { return present(*inputs_.payload, name); };
    return (part.with.empty() || std::ranges::any_of(part.with, there)) &&
           (part.models.empty() || fits_any(part.models, inputs_.model));
  }

  bool is_null(std::string_view name) const {
    const JsonField* field = name.empty() ? nullptr : inputs_.payload->find(name);
    return field != nullptr && field->kind == JsonKind::null;
  }

  bool write_typed(const ValueRule& part, const JsonField* field) {
    if (field == nullptr) return false;
    const JsonField* unit_field = part.unit_field.empty() ? nullptr : find(part.unit_field);
    std::string unit(unit_field == nullptr ? std::string_view() : unit_field->text);
    if (unit.empty() && !part.from.render(inputs_, unit)) unit.clear();
    const Converted result = as_model_type(part, *field, unit);
    tell_observer(part, *field, unit, result);
    if (result.misfit == Misfit::no_reading || result.misfit == Misfit::out_of_range) {
      lacks_reading_ = true;
      if (rule_.others == Others::apart && !part.keep) mark_done(field);  // or it would be an event with a `value`
    }
    if (!result.fits()) return false;
    write(part.name, result.json);
    if (!part.keep) mark_done(field);
    if (unit_field != nullptr) mark_done(unit_field);
    if (!unit.empty())
      for (const std::string& name : part.from.fields()) mark_done(inputs_.payload->find(name));
    return true;
  }

  void tell_observer(const ValueRule& part, const JsonField& field, std::string_view unit,
                     const Converted& result) const {
    if (inputs_.observer != nullptr) inputs_.observer->on_value(part, field, unit, result);
  }

  void write(std::string_view name, std::string_view json) {
    begin(name);
    value_ += json;
  }

  void close_unless_empty(std::size_t size_if_empty, std::size_t size_before) {
    if (value_.size() == size_if_empty)
      value_.resize(size_before);
    else
      value_ += '}';
  }

  // `field` may belong to the object around a list, which is never written as a whole.
  void mark_done(const JsonField* field) {
    const std::less<> before;
    if (!before(field, fields_.data()) && before(field, fields_.data() + fields_.size()))
      done_[static_cast<std::size_t>(field - fields_.data())] = true;
  }

  bool is_numeric(const JsonField& field) const {
    return field.kind == JsonKind::string && listed(rule_.numeric, field.name) && is_json_number(field.text);
  }

  // Null counts as absent, also for `rest`.
  const JsonField* find(std::string_view name) {
    const JsonField* field = name.empty() ? nullptr : inputs_.payload->find(name);
    if (field == nullptr || field->kind != JsonKind::null) return field;
    mark_done(field);
    return nullptr;
  }

  void begin(std::string_view name) {
    if (value_.back() != '{') value_ += ',';
    append_json_string(value_, name);
    value_ += ':';
  }

  // A field of the device's may have the name that a rule gave to another one.
  void begin_own(const JsonField& field) {
    const bool taken =
        rule_.others == Others::as_rest_says && field.depth == 1 &&
        std::any_of(rule_.value.begin(), rule_.value.end(), [&](const ValueRule& v) { return v.name == field.name; });
    if (value_.back() != '{') value_ += ',';
    if (taken) value_ += "\"raw_";
    value_ += field.raw_name.substr(taken ? 1 : 0);
    value_ += ':';
  }

  void whole(const JsonField& field) {
    begin_own(field);
    constexpr std::size_t large_bytes = 1 << 20, rest_bytes = 4 << 10;  // growing again would copy it
    if (field.raw.size() > large_bytes) value_.reserve(value_.size() + field.raw.size() + rest_bytes);
    value_ += is_numeric(field) ? field.text : field.raw;
  }

  void part_of(const JsonField& field, std::size_t members) {
    const std::size_t before = value_.size();
    begin_own(field);
    value_ += '{';
    const std::size_t empty = value_.size();
    others(members);
    close_unless_empty(empty, before);
  }

  const EventRule& rule_;
  const Template::Inputs& inputs_;
  const std::vector<JsonField>& fields_;
  std::vector<bool> done_;
  std::vector<std::string> written_;  // of several rules for one name, the first with a value counts
  bool lacks_reading_ = false;        // of the line at hand
  std::string& value_;
};

}  // namespace

ValueFault write_value(const EventRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                       std::string& value) {
  ValueWriter writer(rule, inputs, value);
  const bool model = rule.others != Others::as_rest_says;
  for (const ValueRule& part : rule.value) {
    if (model)
      writer.typed(part);
    else if (const ValueFault fault = writer.named(part); !fault.reason.empty())
      return fault;
  }
  writer.leave_out(rule);
  if (model || rule.rest) writer.leave_out(told);
  if (rule.others == Others::extra) {
    for (const JsonField& field : inputs.payload->fields) writer.alarms(field);
    writer.extra();
  }
  if (!model && (rule.value.empty() || rule.rest)) writer.others(0);
  value += '}';
  join_lines(value);
  return {};
}

std::vector<Reading> readings_of(const EventRule& rule, const Template::Inputs& inputs,
                                 const std::vector<std::string>& told) {
  std::vector<Reading> readings;
  std::string value;
  ValueWriter writer(rule, inputs, value);
  for (const ValueRule& part : rule.value) {
    writer.typed(part);
    writer.hand_over(part.name, part.stream, readings);
  }
  writer.leave_out(rule);
  writer.leave_out(told);
  writer.others_apart(readings);
  return readings;
}

}  // namespace edgelog::agent
