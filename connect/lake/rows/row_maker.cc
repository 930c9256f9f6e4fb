#include "connect/lake/rows/row_maker.h"

#include <algorithm>

#include "common/json/writer.h"
#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "connect/lake/requests/exact_numbers.h"
#include "connect/lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

// The years 1 to 9999, which every reader can show.
constexpr bool is_calendar_time(std::int64_t ms) { return ms >= -62'135'596'800'000 && ms < 253'402'300'800'000; }

std::optional<std::int64_t> header_time(std::string_view header) {
  const auto ms = header.empty() ? std::nullopt : text::to_number<std::int64_t>(header);
  return ms && is_calendar_time(*ms) ? ms : std::nullopt;
}

// Gives a new field its first column. False if it gets none.
bool introduce(const json::Field& field, Schema& schema) {
  switch (field.value.kind) {
    case json::Kind::boolean: return schema.column_for(field.name, Type::boolean) != 0;
    case json::Kind::string: return schema.column_for(field.name, Type::text) != 0;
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
    case json::Kind::string: return set_text(Type::text);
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

std::size_t RowMaker::add(const Event& event, Schema& schema, Rows& rows) {
  misfits_.clear();
  misfit_count_ = 0;
  add_times(event, rows);
  if (event.key) add_key(*event.key, rows);
  rows.set_integer(fixed::partition, event.partition);
  rows.set_integer(fixed::offset, event.offset);
  rows.set_integer(fixed::tombstone, event.value ? 0 : 1);
  if (event.value) {
    json_.clear(event.value->size(), 1);
    fields_.clear();
    if (json_.read(*event.value, fields_)) {
      add_fields(schema, rows);
    } else {
      rows.set_text(fixed::raw, *event.value);
      ++misfit_count_;
    }
  }
  if (!misfits_.empty()) rows.set_text(fixed::misfits, misfits_ += '}');
  rows.end_row();
  return misfit_count_;
}

void RowMaker::add_times(const Event& event, Rows& rows) {
  std::optional<std::int64_t> arrival = header_time(event.taken);
  if (!arrival && event.at_ms != -1) {
    if (is_calendar_time(event.at_ms))
      arrival = event.at_ms;
    else
      add_misfit("kafka_timestamp", std::to_string(event.at_ms));
  }
  const auto device_time = event.clock == "ok" ? header_time(event.device_time) : std::nullopt;
  if (const auto time = device_time ? device_time : arrival) rows.set_integer(fixed::event_time, *time * 1000);
  if (arrival) rows.set_integer(fixed::arrival_time, *arrival * 1000);
  if (event.clock.empty()) return;
  const bool unreadable = (event.clock == "ok" && !device_time) || !text::is_utf8(event.clock);
  rows.set_text(fixed::clock, unreadable ? "unreadable" : event.clock);
}

void RowMaker::add_key(std::string_view key, Rows& rows) {
  if (!text::is_utf8(key)) return add_misfit("kafka_key_base64", json::quoted(text::base64(as_bytes(key))));
  if (const std::size_t slash = key.find('/'); slash != std::string_view::npos) {
    rows.set_text(fixed::site, key.substr(0, slash));
    key.remove_prefix(slash + 1);
  }
  rows.set_text(fixed::device, key);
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
  }
}

void RowMaker::add_misfit(std::string_view name, std::string_view json) {
  misfits_ += misfits_.empty() ? '{' : ',';
  json::append_string(misfits_, name);
  misfits_.append(":").append(json);
  ++misfit_count_;
}

}  // namespace edgelog::lake
