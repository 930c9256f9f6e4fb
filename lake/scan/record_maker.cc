#include "lake/scan/record_maker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/json/object.h"
#include "common/json/writer.h"
#include "common/text/base64.h"
#include "common/text/event_columns.h"
#include "common/text/results.h"
#include "common/text/uncertain_time.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/results.h"
#include "lake/values/exact_numbers.h"

namespace edgelog::lake {
namespace {

// As Rows::cell(), but without a call for the usual columns, which are full or empty. A record asks for twenty.
inline std::optional<std::int64_t> cell_in(const Rows& rows, std::size_t column, std::size_t row) {
  if (!rows.uses(column)) return std::nullopt;
  const Cells& cells = rows.columns[column];
  return cells.rows.size() == rows.count ? std::optional(cells.values[row]) : cells.at(row);
}

inline std::optional<std::string_view> text_in(const Rows& rows, std::size_t column, std::size_t row) {
  const auto cell = cell_in(rows, column, row);
  return cell ? std::optional(rows.columns[column].text(*cell)) : std::nullopt;
}

// An identifier of 64 bits keeps all its digits, so that a search finds it. A double holds hardly any longer one
// exactly, so a larger number is a reading, such as a sensor's 3.4e38, and must not look like an identifier.
std::string number_json(double number) {
  const double size = std::fabs(number);
  return size >= 1e-7 && size < 1e21 ? plain_number(number) : fmt::format("{}", number);
}

void append_cell(std::string& out, Type type, const Cells& cells, std::int64_t cell) {
  switch (type) {
    case Type::boolean: out += cell != 0 ? "true" : "false"; break;
    case Type::number: out += number_json(std::bit_cast<double>(cell)); break;
    case Type::text: json::append_string(out, cells.text(cell)); break;
    case Type::json: out += cells.text(cell); break;
    default: out += std::to_string(cell);
  }
}

}  // namespace

std::string key_of(const Rows& rows, std::size_t row) {
  std::string key;
  if (const auto site = text_in(rows, fixed::site, row)) key.append(*site).append("/");
  return key.append(text_in(rows, fixed::device, row).value_or(""));
}

RecordMaker::RecordMaker(const Columns& columns, bool has_results)
    : columns_(columns), producer_(producer_column_in(columns)), has_results_(has_results) {
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Column& column = columns[i];
    if (column.dropped() || column.nested) continue;
    needed_.push_back(i);
    if (i < fixed::count) continue;
    if (!column.field.empty())
      fields_.push_back(i);
    else if (column.type == Type::time)
      device_time_ = i;
    else
      header_column_ = i;
  }
  if (producer_ != no_column) needed_.push_back(producer_);
  if (has_results) find_result_fields(columns);
}

void RecordMaker::find_result_fields(const Columns& columns) {
  for (const std::size_t i : fields_) {
    const bool is_text = columns[i].type == Type::text;
    if (is_text && columns[i].field == key_field)
      results_.key = i;
    else if (is_text && columns[i].field == query_field)
      results_.query = i;
    else
      (columns[i].field == "window_start_ms" ? results_.first : results_.others).push_back(i);
  }
  std::ranges::stable_partition(results_.others, [&](std::size_t i) { return columns[i].field != "retracted"; });
}

Event RecordMaker::make(const Rows& rows, std::size_t row) {
  kept_.clear();
  json_.clear(0, 2);
  value_ = '{';
  Event event;
  event.partition = static_cast<std::int32_t>(cell_in(rows, fixed::partition, row).value_or(0));
  event.offset = cell_in(rows, fixed::offset, row).value_or(0);
  event.at_ms = cell_in(rows, fixed::arrival_time, row).value_or(-1000) / 1000;
  event.producer = cell_in(rows, producer_, row);
  make_headers(rows, row);
  event.headers = headers_;
  if (is_result()) {
    make_result(rows, row, event);
  } else {
    if (cell_in(rows, fixed::device, row)) event.key = kept_.emplace_back(key_of(rows, row));
    take_misfits(rows, row, event);  // They come first, since the last of two equal names counts.
    add_fields(rows, row, fields_);
  }
  value_ += '}';
  if (cell_in(rows, fixed::tombstone, row) != 1) event.value = text_in(rows, fixed::raw, row).value_or(value_);
  return event;
}

bool RecordMaker::is_result() const {
  return has_results_ &&
         (has_header("edgelog.query") || has_header("edgelog.writer") || has_header(text::relay_header));
}

// The cells `site` and `device` may hold the result's own fields. One that equals the key's part cannot be told from
// it, and is left out.
void RecordMaker::make_result(const Rows& rows, std::size_t row, Event& event) {
  add_fields(rows, row, results_.first);
  take_misfits(rows, row, event);
  if (!event.key) event.key = text_in(rows, results_.key, row);
  if (!event.key && !cell_in(rows, results_.query, row) && cell_in(rows, fixed::device, row))
    event.key = kept_.emplace_back(key_of(rows, row));
  const text::EventPlace place = text::event_place(event.key);
  const auto add_own = [&](std::string_view name, std::size_t column, std::optional<std::string_view> of_key) {
    const auto own = text_in(rows, column, row);
    if (!own || own == of_key) return;
    begin_member(name);
    json::append_string(value_, *own);
  };
  add_own("site", fixed::site, place.site);
  add_own("device", fixed::device, place.device);
  add_fields(rows, row, results_.others);
}

std::vector<json::Field> RecordMaker::members_in(const Rows& rows, std::size_t column, std::size_t row) {
  const auto object = text_in(rows, column, row);
  return object ? json::Object(json_, *object).fields() : std::vector<json::Field>();
}

std::optional<std::string_view> RecordMaker::header_value(const json::Value& value) {
  if (value.kind == json::Kind::null) return std::nullopt;
  if (value.kind == json::Kind::string) return value.text;
  return kept_.emplace_back(text::from_base64(json::Object(json_, value.raw).text("base64")).value_or(""));
}

bool RecordMaker::has_header(std::string_view name) const {
  return std::ranges::find(headers_, name, &EventHeader::name) != headers_.end();
}

// A table of an early release has no device_time, but its event_time is that of a trusted device.
void RecordMaker::make_headers(const Rows& rows, std::size_t row) {
  using text::TimeHeaders;
  headers_.clear();
  for (const auto& [name, value] : members_in(rows, header_column_, row))
    headers_.push_back({name, header_value(value)});
  const auto clock = text_in(rows, fixed::clock, row);
  const auto time_us = cell_in(rows, clock == "ok" ? std::size_t{fixed::event_time} : device_time_, row);
  if (time_us && !has_header(TimeHeaders::time_name))
    headers_.push_back({TimeHeaders::time_name, kept_.emplace_back(std::to_string(*time_us / 1000))});
  if (clock && !has_header(TimeHeaders::clock_name)) headers_.push_back({TimeHeaders::clock_name, clock});
}

void RecordMaker::take_misfits(const Rows& rows, std::size_t row, Event& event) {
  for (const auto& [name, value] : members_in(rows, fixed::misfits, row)) {
    if (name == "kafka_key_base64" && !event.key) {
      event.key = kept_.emplace_back(text::from_base64(value.text).value_or(""));
    } else if (name == "kafka_timestamp" && event.at_ms == -1) {
      event.at_ms = text::number_in<std::int64_t>(value.text, -1);
    } else {
      begin_member(name);
      value_ += value.raw;
    }
  }
}

void RecordMaker::add_fields(const Rows& rows, std::size_t row, std::span<const std::size_t> fields) {
  const bool is_marked = has_header(text::uncertain_header);
  for (const std::size_t index : fields) {
    const Column& column = columns_[index];
    const auto cell = cell_in(rows, index, row);
    if (!cell || (is_marked && column.field == "time_uncertain")) continue;  // The lake made that of the header.
    begin_member(column.field);
    append_cell(value_, column.type, rows.columns[index], *cell);
  }
}

void RecordMaker::begin_member(std::string_view name) {
  if (value_.size() > 1) value_ += ',';
  json::append_string(value_, name);
  value_ += ':';
}

}  // namespace edgelog::lake
