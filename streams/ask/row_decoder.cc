#include "streams/ask/row_decoder.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/assert.h"
#include "common/json/writer.h"
#include "common/text/strings.h"

namespace edgelog::streams {

std::optional<std::string_view> RowDecoder::Layout::part_of_key(const Field* field, std::string_view key) const {
  if (field == nullptr || (field != own_site && field != own_device) || key.empty()) return std::nullopt;
  return field == own_site ? text::event_place(key).site : text::event_place(key).device;
}

RowDecoder::RowDecoder(const Query& query, Select& select, const Period& period)
    : query_(query), period_(period), evaluator_(query, select) {
  for (std::size_t source = 0; source < query.sources.size(); ++source) {
    const std::vector<std::string>& names = period.typed_fields(source);
    Layout& layout = layouts_.emplace_back();
    layout.values = names.size();
    if (!period.shortcut(source).folds())
      layout.event_columns = select.event_columns(source);  // else PartialCells does
    values_.resize(std::max(values_.size(), layout.values + 1));
    for (const Field& field : query.sources[source].declared) {
      layout.places.push_back(static_cast<std::size_t>(std::ranges::find(names, field.name) - names.begin()));
      if (period.survey(source).is_site(field.name)) layout.own_site = &field;
      if (period.survey(source).has_device_of_key() && text::lower_case(field.name) == "device")
        layout.own_device = &field;
    }
  }
}

const StoredRow* RowDecoder::decode(const Event& event) {
  const bool is_inside = period_.scope(event.source).is_inside(event.time);
  if (!is_inside && query_.sources[event.source].counters.empty()) return nullptr;
  if (are_typed_values(*event.value)) {
    typed_row_.clear();
    put_typed(event, typed_row_);
    row_ = {event.source, {event.partition, event.offset, event.key, typed_row_.view()}};
  } else if (const auto decoded = decode_json(event)) {
    row_ = *decoded;
  } else {
    if (is_inside) skipped_.add(decoded.error().what);
    return nullptr;
  }
  row_.before_start = !is_inside;
  return &row_;
}

// Of two members with one name the last counts, so an event's own site or device stays.
Result<StoredRow> RowDecoder::decode_json(Event event) {
  const Layout& layout = layouts_[event.source];
  for (const Field* const field : {layout.own_site, layout.own_device}) {
    const auto part = layout.part_of_key(field, event.key);
    if (!part) continue;
    spelled_ = fmt::format("{{{}:{}{}{}", json::quoted(field->name), json::quoted(*part),
                           *event.value == "{}" ? "" : ",", event.value->substr(1));
    event.value = spelled_;
  }
  return evaluator_.decode(event, event.source);
}

// One more value stands for the fields that the lake lacks.
void RowDecoder::unpack_values(std::string_view bytes, std::size_t count) {
  values_[count].tag = ValueTag::null;
  for (TypedValue& value : std::span(values_).first(count)) {
    value.tag = bytes.empty() ? ValueTag::null : unpack<ValueTag>(bytes);  // The table may have grown since.
    if (value.tag == ValueTag::number) value.number = unpack<double>(bytes);
    if (value.tag >= ValueTag::text) value.text = unpack_text(bytes);
  }
}

void RowDecoder::put_typed(const Event& event, ByteWriter& to) {
  const Layout& layout = layouts_[event.source];
  const std::vector<Field>& fields = query_.sources[event.source].declared;
  unpack_values(*event.value, layout.values);
  to.put(Cell::is_integer, event.time);
  for (std::size_t i = 0; i < layout.places.size(); ++i) {
    if (const auto part = layout.part_of_key(&fields[i], event.key))
      put_value({ValueTag::text, 0, *part}, fields[i].type, to);
    else
      put_value(values_[layout.places[i]], fields[i].type, to);
  }
  if (layout.event_columns.empty()) return;
  cells_.clear();
  for (const EventColumn column : layout.event_columns)
    add_event_cell(cells_, column, {event.key, event.event_time, event.arrival_time, event.time_uncertain},
                   query_.zone);
  to.put_bytes(cells_);
}

void RowDecoder::put_value(const TypedValue& value, Type type, ByteWriter& to) {
  if (value.tag == ValueTag::number && (type == Type::number || type == Type::reading))
    return to.put(Cell::is_real, value.number);
  cells_.clear();
  add_typed(value, type);
  to.put_bytes(cells_);
}

// Only a field of mixed values needs them spelled.
void RowDecoder::add_typed(const TypedValue& value, Type type) {
  json::Value given{json::Kind::nested, value.text, value.text};
  switch (value.tag) {
    case ValueTag::null: return cells_.push_back(Cell::is_null);
    case ValueTag::yes: given = {json::Kind::boolean, "true", "true"}; break;
    case ValueTag::no: given = {json::Kind::boolean, "false", "false"}; break;
    case ValueTag::number:
      spelled_ = fmt::to_string(value.number);
      given = {json::Kind::number, spelled_, spelled_};
      break;
    case ValueTag::text:
      given.kind = json::Kind::string;
      if (type == Type::json) given.raw = spelled_ = json::quoted(value.text);
      break;
    case ValueTag::nested: break;
  }
  const bool fits = add_value(cells_, type, given);
  ASSERT(fits);  // The survey has seen this value before it chose the type.
}

}  // namespace edgelog::streams
