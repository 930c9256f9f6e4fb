#include "connect/sink/envelope.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/json/writer.h"
#include "common/text/base64.h"
#include "connect/core/sheet.h"

namespace edgelog::connect {
namespace {

std::vector<Field> fields_of(json::Reader& json, std::string_view text) {
  std::vector<Field> fields;
  if (text.empty() || !json.read(text, fields)) fields.clear();
  return fields;
}

Value value_named(const std::vector<Field>& fields, std::string_view name) {
  for (const Field& field : fields)
    if (field.name == name) return field.value;
  return {};
}

// From the unscaled value in big-endian two's complement.
std::string decimal_text(std::string_view bytes, int scale) {
  const bool negative = (bytes.front() & 0x80) != 0;
  std::string digits = "0";  // the least significant first
  const auto multiply_add = [&](int factor, int carry) {
    for (std::size_t i = 0; i < digits.size() || carry > 0; ++i, carry /= 10) {
      if (i == digits.size()) digits += '0';
      carry += (digits[i] - '0') * factor;
      digits[i] = static_cast<char>('0' + carry % 10);
    }
  };
  for (const char byte : bytes) multiply_add(256, (negative ? ~byte : byte) & 0xff);
  if (negative) multiply_add(1, 1);
  if (scale > 0) {
    const auto point = static_cast<std::size_t>(scale);
    digits.resize(std::max(digits.size(), point + 1), '0');
    digits.insert(point, 1, '.');
  }
  if (negative) digits += '-';
  std::reverse(digits.begin(), digits.end());
  return scale < 0 ? fmt::format("{}e{}", digits, -std::int64_t{scale}) : digits;
}

// JSON; empty if the value is not of this logical type.
std::string logical_text(std::string_view type, int scale, const Value& value) {
  constexpr int digits_max = 1'000;
  constexpr std::int64_t day_ms = 86'400'000;
  if (type == "Decimal") {
    if (value.kind != Json::string || value.text.size() > digits_max || scale > digits_max) return {};
    const auto bytes = text::from_base64(value.text);
    return bytes && !bytes->empty() ? decimal_text(*bytes, scale) : "";
  }
  const auto number = time_in(value.text);
  if (!number) return {};
  if (type == "Timestamp") return fmt::format("\"{}\"", write_time(*number, true));
  if (type == "Date" && *number >= time_ms_min / day_ms && *number <= time_ms_max / day_ms)
    return fmt::format("\"{}\"", write_time(*number * day_ms, false).substr(0, 10));
  if (type == "Time" && *number >= 0 && *number < day_ms)
    return fmt::format("\"{}\"", write_time(*number, false).substr(11));
  return {};
}

}  // namespace

void Envelope::clear() {
  json_.clear(0, 0);
  converted_.clear();
}

std::optional<std::string_view> Envelope::open(std::optional<std::string_view> text) {
  const auto fields = fields_of(json_, text.value_or(""));
  const Value schema = value_named(fields, "schema"), payload = value_named(fields, "payload");
  if (fields.size() != 2 || schema.raw.empty() || payload.raw.empty()) return text;
  if (payload.kind == Json::null) return std::nullopt;
  if (schema.raw != schema_) learn(schema.raw);
  return logical_.empty() ? payload.text : convert(payload.text);
}

void Envelope::learn(std::string_view schema) {
  constexpr std::string_view prefix = "org.apache.kafka.connect.data.";
  schema_ = schema;
  logical_.clear();
  const std::string_view list = value_named(fields_of(json_, schema), "fields").raw;
  std::vector<Value> items;
  if (list.empty() || !json_.read_array(list, items)) return;
  for (const Value& item : items) {
    const auto field = fields_of(json_, item.raw);
    const std::string_view type = value_named(field, "name").text;
    if (!type.starts_with(prefix)) continue;
    Logical& logical = logical_[std::string(value_named(field, "field").text)];
    logical.name = type.substr(prefix.size());
    const std::string_view scale = value_named(fields_of(json_, value_named(field, "parameters").raw), "scale").text;
    std::from_chars(scale.data(), scale.data() + scale.size(), logical.scale);
  }
}

std::string_view Envelope::convert(std::string_view payload) {
  std::string out;
  for (const auto& [name, value] : fields_of(json_, payload)) {
    const auto found = logical_.find(name);
    const std::string text =
        found == logical_.end() ? "" : logical_text(found->second.name, found->second.scale, value);
    out += out.empty() ? '{' : ',';
    json::append_string(out, name);
    out += ':';
    out += text.empty() ? value.raw : std::string_view(text);
  }
  return out.empty() ? payload : std::string_view(converted_.emplace_back(out + '}'));
}

}  // namespace edgelog::connect
