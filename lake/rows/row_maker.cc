#include "lake/rows/row_maker.h"

#include <algorithm>

#include "common/json/writer.h"
#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "common/text/readings.h"
#include "common/text/uncertain_time.h"
#include "common/text/utf8.h"
#include "lake/rows/fixed_columns.h"
#include "lake/values/exact_numbers.h"

namespace edgelog::lake {
namespace {

std::string header_json(std::optional<std::string_view> value) {
  if (!value) return "null";
  return text::is_utf8(*value) ? json::quoted(*value) : R"({"base64":")" + text::base64(as_bytes(*value)) + "\"}";
}

bool has_uncertain_time(const Event& event) {
  text::TimeHeaders given;
  bool marked = false;
  for (const auto& [name, value] : event.headers) {
    given.note(name, value.value_or(""));
    marked = marked || name == text::uncertain_header;
  }
  return text::is_time_uncertain(marked, given);
}

// Gives a new field its first column. False if it gets none.
bool introduce(const json::Field& field, Schema& schema) {
  switch (field.value.kind) {
    case json::Kind::boolean: return schema.column_for(field.name, Type::boolean) != 0;
    case json::Kind::string:
      if (text::stands_for_no_reading(field.name, field.value.text))
        return schema.column_for_placeholder(field.name) != 0;
      return schema.column_for(field.name, Type::text) != 0;
    case json::Kind::nested: return schema.column_for(field.name, Type::json) != 0;
    case json::Kind::number: return exact_double(field.value.text) && schema.column_for(field.name, Type::number) != 0;
    default: return false;
  }
}

// False if no column takes the value.
bool place_value(const json::Field& field, const Schema::Field& known, Schema& schema, Rows& rows) {
  const std::string_view written = field.value.text;
  const auto column_of = [&](Type type) {
    return known.column(type) != 0 ? known.column(type) : schema.column_for(field.name, type);
  };
  const auto set_integer = [&](Type type, std::int64_t value) {
    const std::uint32_t column = column_of(type);
    if (column != 0) rows.set_integer(column, value);
    return column != 0;
  };
  const auto set_text = [&](Type type) {
    const std::uint32_t column = column_of(type);
    if (column != 0) rows.set_text(column, written);
    return column != 0;
  };
  switch (field.value.kind) {
    case json::Kind::null: return true;
    case json::Kind::boolean: return set_integer(Type::boolean, written == "true" ? 1 : 0);
    case json::Kind::string:
      if (known.name_is_free && !text::stands_for_no_reading(field.name, written)) schema.settle_as_text(field.name);
      return set_text(Type::text);
    case json::Kind::nested: return set_text(Type::json);
    case json::Kind::number: break;
  }
  if (known.declared == Type::text) return set_text(Type::text);
  if (known.declared == Type::integer || known.column(Type::integer) != 0)
    if (const auto whole = exact_long(written)) return set_integer(Type::integer, *whole);
  const auto number = exact_double(written);
  return number && set_integer(Type::number, std::bit_cast<std::int64_t>(*number));
}

}  // namespace

std::size_t RowMaker::add(const Event& event, Schema& schema, Rows& rows, const QueryResult* result) {
  misfits_.clear();
  misfit_count_ = 0;
  const std::int64_t timestamp = result != nullptr ? result->window_ms.value_or(event.at_ms) : event.at_ms;
  add_headers(event, add_times(timestamp, event, schema, rows), schema, rows);
  text::EventPlace place = text::event_place(event.key);
  if (event.key && !place.device) add_misfit("kafka_key_base64", json::quoted(text::base64(as_bytes(*event.key))));
  rows.set_integer(fixed::partition, event.partition);
  rows.set_integer(fixed::offset, event.offset);
  rows.set_integer(fixed::tombstone, event.value ? 0 : 1);
  if (event.producer) rows.set_integer(schema.producer_column(), *event.producer);
  if (event.value) {
    json_.clear(event.value->size(), 1);
    fields_.clear();
    if (json_.read(*event.value, fields_)) {
      if (result != nullptr) adapt_to_result(event, *result, schema, place);
      if (has_uncertain_time(event)) fields_.push_back({"time_uncertain", {json::Kind::boolean, "true", "true"}});
      add_fields(schema, rows);
    } else {
      rows.set_text(fixed::raw, *event.value);
      ++misfit_count_;
    }
  }
  if (place.site) rows.set_text(fixed::site, *place.site);
  if (place.device) rows.set_text(fixed::device, *place.device);
  if (!misfits_.empty()) rows.set_text(fixed::misfits, misfits_ += '}');
  rows.end_row();
  return misfit_count_;
}

RowMaker::HeldHeaders RowMaker::add_times(std::int64_t timestamp, const Event& event, const Schema& schema,
                                          Rows& rows) {
  text::TimeHeaders given;
  int clocks = 0, device_times = 0;
  for (const auto& [name, value] : event.headers) {
    given.note(name, value.value_or(""));
    if (name == text::TimeHeaders::clock_name) ++clocks;
    if (name == text::TimeHeaders::time_name) ++device_times;
  }
  const text::EventTimes times = text::event_times(timestamp, given);
  if (!times.arrival_time && timestamp != -1) add_misfit("kafka_timestamp", std::to_string(timestamp));
  if (times.event_time) rows.set_integer(fixed::event_time, *times.event_time * 1000);
  if (times.arrival_time) rows.set_integer(fixed::arrival_time, *times.arrival_time * 1000);
  if (times.device_time) rows.set_integer(schema.device_time_column(), *times.device_time * 1000);
  const bool unreadable = (given.clock == "ok" && !times.device_time) || !text::is_utf8(given.clock);
  if (!given.clock.empty()) rows.set_text(fixed::clock, unreadable ? "unreadable" : given.clock);
  return {clocks == 1 && !given.clock.empty() && !unreadable,
          device_times == 1 && times.device_time && text::is_json_number(given.time) && given.time != "-0"};
}

// edgelog.origin describes the batch in which the record travelled, not the event.
void RowMaker::add_headers(const Event& event, HeldHeaders held, const Schema& schema, Rows& rows) {
  headers_.clear();
  for (const auto& [name, value] : event.headers) {
    if ((held.clock && name == "edgelog.clock") || (held.device_time && name == "edgelog.time") ||
        name == "edgelog.origin")
      continue;
    headers_ += headers_.empty() ? '{' : ',';
    json::append_string(headers_, name);
    headers_.append(":").append(header_json(value));
  }
  if (!headers_.empty()) rows.set_text(schema.headers_column(), headers_ += '}');
}

// A table that already has a column for the field, such as site_text, goes on filling that one.
void RowMaker::adapt_to_result(const Event& event, const QueryResult& result, const Schema& schema,
                               text::EventPlace& place) {
  const std::size_t taken = std::erase_if(fields_, [&](const json::Field& field) {
    const bool is_plain = field.value.kind == json::Kind::string || field.value.kind == json::Kind::number;
    if ((field.name != "site" && field.name != "device") || !is_plain || schema.index_of(field.name)) return false;
    (field.name == "site" ? place.site : place.device) = field.value.text;
    return true;
  });
  const auto add_text = [this](std::string_view name, std::string_view value, std::string& raw) {
    raw = json::quoted(value);
    fields_.push_back({name, {json::Kind::string, value, raw}});
  };
  if (result.window_ms) add_text(query_field, result.query, query_json_);
  if (event.key && (result.window_ms || taken > 0)) add_text(key_field, key_ = key_cell(*event.key), key_json_);
}

// Of a name that occurs twice the last value counts, as in most parsers of JSON. The others are misfits.
void RowMaker::add_fields(Schema& schema, Rows& rows) {
  const auto index_from = [&](std::size_t first) {
    last_use_.resize(schema.field_count());
    for (std::size_t i = first; i < fields_.size(); ++i) {
      // Most records have their fields in the order of the record before.
      const auto index = indexes_[i] = schema.index_of(fields_[i].name, indexes_[i].value_or(0));
      if (index) last_use_[*index] = i;
    }
  };
  indexes_.resize(fields_.size());
  index_from(0);
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    const json::Field& field = fields_[i];
    if (!indexes_[i] && introduce(field, schema)) index_from(i);
    const std::optional<std::uint32_t> index = indexes_[i];
    const bool placed = index ? last_use_[*index] == i && place_value(field, schema.field(*index), schema, rows)
                              : field.value.kind == json::Kind::null;
    if (!placed) add_misfit(field.name, field.value.raw);
    if (placed && field.value.kind == json::Kind::nested) {
      path_ = field.name;
      add_nested(field.value.raw, 1, schema, rows);
    }
  }
}

// A value that gets no column here is no misfit, since the column of its object has it.
// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it.
void RowMaker::add_nested(std::string_view json, int depth, Schema& schema, Rows& rows) {
  constexpr int depth_max = 4;
  std::vector<json::Field> members;
  if (depth > depth_max || !json.starts_with('{') || !json_.read(json, members)) return;
  const std::size_t outer = path_.size();
  for (const auto& [name, value] : members) {
    path_.resize(outer);
    path_.append(".").append(name);
    if (value.kind == json::Kind::nested) add_nested(value.raw, depth + 1, schema, rows);
    const auto number = value.kind == json::Kind::number ? exact_double(value.text) : std::nullopt;
    if (!number && value.kind != json::Kind::boolean) continue;
    const std::uint32_t column = schema.nested_column_for(path_, number ? Type::number : Type::boolean);
    if (column == 0) continue;
    const std::int64_t cell = number ? std::bit_cast<std::int64_t>(*number) : value.text == "true" ? 1 : 0;
    if (rows.uses(column) && rows.columns[column].rows.back() == rows.count)
      rows.columns[column].values.back() = cell;
    else
      rows.set_integer(column, cell);
  }
}

void RowMaker::add_misfit(std::string_view name, std::string_view json) {
  misfits_ += misfits_.empty() ? '{' : ',';
  json::append_string(misfits_, name);
  misfits_.append(":").append(json);
  ++misfit_count_;
}

}  // namespace edgelog::lake
