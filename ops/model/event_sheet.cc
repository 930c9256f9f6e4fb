#include "ops/model/event_sheet.h"

#include <fmt/core.h>

#include <set>

#include "common/json/repeats.h"
#include "common/json/writer.h"
#include "common/text/event_columns.h"
#include "common/text/iso8601.h"
#include "ops/model/happened.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

// A connector's dead letter is the rejected record itself, so only a header has the reason.
constexpr std::string_view reason_header = "__connect.errors.exception.message",
                           reason_column = "edgelog_rejected_because";

text::TimeHeaders time_headers_of(const Event& event) {
  text::TimeHeaders headers;
  for (const auto& [name, value] : event.headers) headers.note(name, value ? std::string_view(*value) : "");
  return headers;
}

// A local time of an unknown zone is shown as the device gave it, without an offset.
std::string device_time_text(std::optional<std::int64_t> ms, const text::TimeHeaders& headers,
                             const EventSheet::Options& options) {
  if (!ms) return std::string(headers.time);
  if (headers.clock != "local") return options.time_text(*ms);
  return text::format_iso8601(WallMillis{*ms}).substr(0, 23).replace(10, 1, " ");
}

void add_json_member(std::string& object, std::string_view name, std::string_view json) {
  if (!object.empty()) object.pop_back();
  object += fmt::format("{}{}:{}}}", object.empty() ? '{' : ',', json::quoted(name), json);
}

}  // namespace

void EventSheet::place(Cells& cells, const json::Field& field, bool adds_columns) {
  auto column = columns_.find(field.name);
  if (column == columns_.end() && adds_columns && names_.size() < fields_max) {
    column = columns_.emplace(field.name, names_.size()).first;
    names_.emplace_back(field.name);
    cells.fields.emplace_back();
  }
  if (column != columns_.end())
    cells.fields[column->second] = field.value;
  else
    add_json_member(cells.other, field.name, field.value.raw);
}

EventSheet::Cells EventSheet::cells_of(const Event& event, bool adds_columns) {
  Cells cells{std::vector<json::Value>(names_.size()), event.value.value_or("(tombstone)")};
  for (const auto& [name, reason] : event.headers)
    if (name == reason_header && reason &&
        (columns_.contains(reason_column) || (adds_columns && names_.size() < fields_max)))
      place(cells, {reason_column, {json::Kind::string, *reason, *reason}}, adds_columns);
  if (!event.value) return cells;
  const Object object = Object::parse(reader_, *event.value);
  if (!object.valid()) return cells;
  cells.other.clear();
  std::vector<json::Field> members = object.fields();
  for (const json::Field& earlier : json::take_repeated(members))
    add_json_member(cells.other, earlier.name, earlier.value.raw);
  for (const json::Field& field : members) place(cells, field, adds_columns);
  return cells;
}

void EventSheet::learn(const Event& event) {
  if (!cells_of(event, true).other.empty()) has_other_ = true;
  const text::TimeHeaders headers = time_headers_of(event);
  if (!headers.time.empty() || !headers.clock.empty()) has_device_time_ = true;
  if (when_happened(event).uncertain) has_uncertain_ = true;
}

void EventSheet::write_header(csv::Writer& out) const {
  std::vector<std::string> all{"event_time", "arrival_time", "site", "device"};
  if (options_.with_places) all.insert(all.end(), {"partition", "offset", "headers"});
  all.insert(all.end(), names_.begin(), names_.end());
  if (has_other_) all.emplace_back("other");
  if (has_device_time_) all.insert(all.end(), {"device_time", "edgelog_clock"});
  if (has_uncertain_) all.emplace_back("time_uncertain");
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
  const text::TimeHeaders times_given = time_headers_of(event);
  const text::EventTimes times = text::event_times(event.time_ms, times_given);
  for (const auto& time : {times.event_time, times.arrival_time}) out.text(time ? options_.time_text(*time) : "");
  const std::string key = event.key.value_or("");
  const text::EventPlace place = text::event_place(key);
  // A sheet has no other column for a key that is not text.
  out.text(place.site.value_or("")).text(place.device.value_or(key));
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
  // An open-ended sheet cannot add a column for its first uncertain time.
  const bool uncertain = when_happened(event).uncertain;
  const std::string_view clock_state = uncertain && !has_uncertain_ ? "uncertain" : times_given.clock;
  if (has_device_time_) out.text(device_time_text(times.device_time, times_given, options_)).text(clock_state);
  if (has_uncertain_) out.text(uncertain ? "true" : "");
  out.end_row();
  return Ok{};
}

}  // namespace edgelog::ops
