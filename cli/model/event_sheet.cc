#include "cli/model/event_sheet.h"

#include <fmt/core.h>

#include <set>

#include "cli/model/object.h"
#include "common/json/writer.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::cli {
namespace {

std::string_view header_of_event(const Event& event, std::string_view wanted) {
  for (const auto& [name, value] : event.headers)
    if (name == wanted && value) return *value;
  return {};
}

std::int64_t header_ms(const Event& event, std::string_view header, std::int64_t otherwise) {
  constexpr std::int64_t year_1_ms = -62'135'596'800'000, year_10000_ms = 253'402'300'800'000;
  const auto ms = text::to_number<std::int64_t>(header_of_event(event, header));
  return ms && *ms >= year_1_ms && *ms < year_10000_ms ? *ms : otherwise;
}

// When the agent took the event, which the record's timestamp no longer says once it was stamped again.
std::int64_t arrived_at_ms(const Event& event) { return header_ms(event, uplink::header_taken, event.time_ms); }

// The device's time if its clock can be trusted.
std::int64_t happened_at_ms(const Event& event) {
  const bool trusted = header_of_event(event, "edgelog.clock") == "ok";
  return trusted ? header_ms(event, "edgelog.time", arrived_at_ms(event)) : arrived_at_ms(event);
}

// A local time of an unknown zone is shown as the device gave it, without an offset.
std::string device_time_text(const Event& event, const EventSheet::Options& options) {
  const std::int64_t ms = header_ms(event, "edgelog.time", INT64_MIN);
  if (ms == INT64_MIN) return std::string(header_of_event(event, "edgelog.time"));
  if (header_of_event(event, "edgelog.clock") != "local") return options.time_text(ms);
  return text::format_iso8601(WallMillis{ms}).substr(0, 23).replace(10, 1, " ");
}

void add_json_member(std::string& object, std::string_view name, std::string_view json) {
  if (!object.empty()) object.pop_back();
  object += fmt::format("{}{}:{}}}", object.empty() ? '{' : ',', json::quoted(name), json);
}

}  // namespace

EventSheet::Cells EventSheet::cells_of(const Event& event, bool adds_columns) {
  Cells cells{std::vector<json::Value>(names_.size()), event.value.value_or("(tombstone)")};
  if (!event.value) return cells;
  const Object object = Object::parse(reader_, *event.value);
  if (!object.valid()) return cells;
  cells.other.clear();
  for (const json::Field& field : object.fields()) {
    auto column = columns_.find(field.name);
    if (column == columns_.end() && adds_columns && names_.size() < fields_max) {
      column = columns_.emplace(field.name, names_.size()).first;
      names_.emplace_back(field.name);
      cells.fields.emplace_back();
    }
    if (column != columns_.end() && cells.fields[column->second].raw.empty())
      cells.fields[column->second] = field.value;
    else
      add_json_member(cells.other, field.name, field.value.raw);
  }
  return cells;
}

void EventSheet::learn(const Event& event) {
  if (!cells_of(event, true).other.empty()) has_other_ = true;
  if (!header_of_event(event, "edgelog.time").empty() || !header_of_event(event, "edgelog.clock").empty())
    has_device_time_ = true;
}

void EventSheet::write_header(csv::Writer& out) const {
  std::vector<std::string> all{"event_time", "arrival_time", "site", "device"};
  if (options_.with_places) all.insert(all.end(), {"partition", "offset", "headers"});
  all.insert(all.end(), names_.begin(), names_.end());
  if (has_other_) all.emplace_back("other");
  if (has_device_time_) all.insert(all.end(), {"device_time", "edgelog_clock"});
  std::set<std::string> used;
  for (const std::string& name : all) {
    std::string unique = name;
    for (int number = 2; used.contains(unique) || (unique != name && columns_.contains(unique)); ++number)
      unique = fmt::format("{}_{}", name, number);
    out.text(unique);
    used.insert(std::move(unique));
  }
  out.end_row();
}

Status EventSheet::write_row(const Event& event, csv::Writer& out) {
  const Cells cells = cells_of(event, false);
  if (!cells.other.empty() && !has_other_)
    return Error{Code::closed, "the topic changed while its columns were being found; run the command again"};
  const std::string key = event.key.value_or("");
  std::string_view device = key;
  const std::string_view site = key.find('/') == std::string::npos ? "" : text::take_until(device, '/');
  out.text(options_.time_text(happened_at_ms(event)))
      .text(options_.time_text(arrived_at_ms(event)))
      .text(site)
      .text(device);
  if (options_.with_places) {
    std::string headers;
    for (const auto& [name, value] : event.headers)
      add_json_member(headers, name, value ? json::quoted(*value) : "null");
    out.number(std::to_string(event.partition.value())).number(std::to_string(event.offset)).text(headers);
  }
  for (const json::Value& value : cells.fields) {
    if (value.kind == json::Kind::number)
      out.number(value.text);
    else
      out.text(value.kind == json::Kind::null ? "" : value.text);
  }
  if (has_other_) out.text(cells.other);
  if (has_device_time_) out.text(device_time_text(event, options_)).text(header_of_event(event, "edgelog.clock"));
  out.end_row();
  return Ok{};
}

}  // namespace edgelog::cli
