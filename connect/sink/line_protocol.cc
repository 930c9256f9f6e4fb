#include "connect/sink/line_protocol.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "common/text/numbers.h"
#include "common/text/percent.h"
#include "common/text/readings.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/core/fit.h"

namespace edgelog::connect {
namespace {

constexpr std::int64_t nanoseconds_per_ms = 1'000'000;
constexpr std::int64_t line_time_ms_max = INT64_MAX / nanoseconds_per_ms - 1;  // in the year 2262
constexpr std::size_t field_types_max = 100'000;

// The protocol has no escape for a line break, and its parsers disagree about backslashes and quotes in names.
std::string expressible_name(std::string_view name) {
  const bool is_utf8 = text::is_utf8(name);
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || c == '\\' || c == '"' || (byte >= 0x80 && !is_utf8))
      out += fmt::format("%{:02X}", byte);
    else
      out += c;
  }
  return out;
}

void append_escaped(std::string& line, std::string_view text, std::string_view special) {
  for (const char c : text) {
    if (special.find(c) != std::string_view::npos) line += '\\';
    line += c;
  }
}

void append_tag(std::string& line, std::string_view name, std::string_view value) {
  if (value.empty()) return;
  line += fmt::format(",{}=", name);
  append_escaped(line, expressible_name(value), ", =");
}

// InfluxDB drops a field called time without a word, and keeps names that begin with an underscore for itself.
std::string allowed_field_name(std::string_view name) {
  if (name.empty() || name.starts_with('_')) return "field" + expressible_name(name);
  const bool taken = name == "time" || name == "site" || name == "device" || name == "partition";
  return expressible_name(name) + (taken ? "_field" : "");
}

// A float would round a long integer, such as a card's number, so that is kept as text. A fraction is a reading,
// which must stay in its series however many digits it has.
std::string_view line_type_of(const json::Value& value) {
  if (value.kind == json::Kind::boolean) return "boolean";
  if (value.kind != json::Kind::number) return "string";
  const bool is_fraction = value.text.find('.') != std::string_view::npos && text::to_number<double>(value.text);
  return is_fraction || double_keeps(value.text) ? "float" : "string";
}

// Takes everything up to and including `mark` off `rest`, and returns what stood before the mark.
std::optional<std::string_view> take_through(std::string_view& rest, std::string_view mark) {
  const std::size_t at = rest.find(mark);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view before = rest.substr(0, at);
  rest.remove_prefix(at + mark.size());
  return before;
}

// Leaves the device in `key`.
std::string_view take_site(std::string_view& key) { return key.contains('/') ? text::take_until(key, '/') : ""; }

std::int64_t nanoseconds_of(const LineEvent& event) {
  return event.time_ms * nanoseconds_per_ms + event.offset % nanoseconds_per_ms;
}

}  // namespace

std::string LineProtocol::name_for(std::string_view topic, std::string name, std::string_view type) {
  if (numbers_only_) return name;
  if (types_.size() >= field_types_max) types_.clear();  // The server teaches them again.
  while (true) {
    const auto [known, added] = types_.try_emplace(fmt::format("{} {}", topic, name), type);
    is_unsure_ = is_unsure_ || added;
    if (known->second == type) return name;
    name += type == "float" ? "_number" : type == "string" ? "_text" : "_flag";
  }
}

// {"fields":{"temp":21}} also gives the field fields_temp.
// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it.
void LineProtocol::add_nested(const std::string& path, std::string_view json, int depth) {
  constexpr int depth_max = 4;
  constexpr std::size_t nested_max = 500;
  std::vector<json::Field> members;
  if (depth > depth_max || !json.starts_with('{') || !reader_.read(json, members)) return;
  for (const auto& [name, value] : members) {
    std::string nested = fmt::format("{}_{}", path, name);
    if (value.kind == json::Kind::nested)
      add_nested(nested, value.raw, depth + 1);
    else if (line_type_of(value) != "string" && nested_names_.size() < nested_max)
      fields_.push_back({nested_names_.emplace_back(std::move(nested)), value});
  }
}

Status LineProtocol::append(const LineEvent& event, std::string& lines) {
  if (event.time_ms < -line_time_ms_max || event.time_ms > line_time_ms_max)
    return Error{Code::invalid, "its time is outside the years 1677 to 2262, which InfluxDB can store"};
  reader_.clear(event.value.size(), 1);
  fields_.clear();
  TRY(reader_.read(event.value, fields_));
  nested_names_.clear();
  for (std::size_t i = 0, top_level = fields_.size(); i < top_level; ++i)
    if (fields_[i].value.kind == json::Kind::nested) add_nested(std::string(fields_[i].name), fields_[i].value.raw, 1);
  std::string_view device = event.key;
  const std::string_view site = take_site(device);
  lines += event.topic;
  append_tag(lines, "device", device);
  append_tag(lines, "edgelog_query", event.query);
  if (event.query.empty()) append_tag(lines, "partition", std::to_string(event.partition));
  append_tag(lines, "site", site);
  std::set<std::string> written;
  for (const json::Field& field : fields_) {
    const std::string_view type = line_type_of(field.value);
    if (field.value.kind == json::Kind::null || (numbers_only_ && type == "string")) continue;
    std::string name = allowed_field_name(field.name);
    if (field.value.kind == json::Kind::string && text::stands_for_no_reading(field.name, field.value.text) &&
        !types_.contains(fmt::format("{} {}", event.topic, name)))
      name += "_text";  // The numbers that follow keep the name.
    name = name_for(event.topic, std::move(name), type);
    const std::string first_choice = name;
    for (std::size_t number = written.size(); written.contains(name); ++number)
      name = name_for(event.topic, fmt::format("{}_{}", first_choice, number + 1), type);
    lines += written.empty() ? ' ' : ',';
    append_escaped(lines, name, ", =");
    written.insert(std::move(name));
    lines += type == "string" ? "=\"" : "=";
    append_escaped(lines, field.value.text, "\\\"");
    if (type == "string") lines += '"';
  }
  if (written.empty()) lines += fmt::format(" {}=true", name_for(event.topic, "no_fields", "boolean"));
  lines += fmt::format(" {}\n", nanoseconds_of(event));
  return Ok{};
}

// InfluxDB 1 and 2 say: input field "open" on measurement "doors" is type string, already exists as type boolean
bool LineProtocol::learn_from(std::string_view complaint) {
  if (!take_through(complaint, "input field \"")) return false;
  const auto field = take_through(complaint, "\" on measurement \"");
  const auto topic = take_through(complaint, "\"");
  if (!field || !topic || !take_through(complaint, "already exists as type ")) return false;
  const std::string_view type = text::take_until(complaint, ' ');
  std::string& known = types_[fmt::format("{} {}", *topic, *field)];
  is_unsure_ = true;  // It may hold for one shard only.
  return std::exchange(known, type) != type;
}

// {"results":[{"series":[{"name":"rooms","columns":["fieldKey","fieldType"],"values":[["t","float"]]}]}]}
void LineProtocol::learn_field_keys(std::string_view answer) {
  is_unsure_ = false;
  reader_.clear(answer.size(), 1);
  const auto member = [&](std::string_view object, std::string_view name) {
    std::vector<json::Field> fields;
    const auto found =
        reader_.read(object, fields) ? std::ranges::find(fields, name, &json::Field::name) : fields.end();
    return found == fields.end() ? std::string_view() : found->value.text;
  };
  const auto items = [&](std::string_view array) {
    std::vector<json::Value> values;
    return reader_.read_array(array, values) ? values : std::vector<json::Value>();
  };
  std::map<std::string, std::string> told;
  for (const json::Value& result : items(member(answer, "results")))
    for (const json::Value& series : items(member(result.raw, "series"))) {
      const std::string_view topic = member(series.raw, "name");
      for (const json::Value& row : items(member(series.raw, "values"))) {
        const auto cells = items(row.raw);
        if (cells.size() != 2) continue;
        std::string& type = told[fmt::format("{} {}", topic, cells[0].text)];
        if (type != "float") type = cells[1].text;  // Of several types, queries return the float.
      }
    }
  for (auto& [field, type] : told) types_[field] = std::move(type);
}

std::string field_keys_query(const std::vector<std::string>& topics) {
  return fmt::format("q=SHOW+FIELD+KEYS+FROM+%22{}%22", fmt::join(topics, "%22,%22"));
}

// An empty tag is one that the point lacks.
std::string delete_point_query(const LineEvent& result) {
  const auto quoted = [](std::string_view tag) {
    std::string text;
    append_escaped(text, expressible_name(tag), "'");
    return text;
  };
  std::string_view device = result.key;
  const std::string_view site = take_site(device);
  const std::string statement = fmt::format(
      R"(DELETE FROM "{}" WHERE "edgelog_query" = '{}' AND "site" = '{}' AND "device" = '{}' AND time = {})",
      result.topic, quoted(result.query), quoted(site), quoted(device), nanoseconds_of(result));
  return "q=" + text::percent_encoded(statement, [](auto) { return false; });
}

// InfluxDB 2 answers the queries of InfluxDB 1 too, and takes a bucket for a database.
std::string query_url(std::string_view write_url) {
  std::string_view path = text::take_until(write_url, '?');
  for (const std::string_view end : {"/", "/write", "/api/v2"})
    if (path.ends_with(end)) path.remove_suffix(end.size());
  std::vector<std::string> parameters = text::split(write_url, '&');
  for (std::string& parameter : parameters)
    if (parameter.starts_with("bucket=")) parameter.replace(0, sizeof "bucket" - 1, "db");
  return fmt::format("{}/query?{}", path, fmt::join(parameters, "&"));
}

}  // namespace edgelog::connect
