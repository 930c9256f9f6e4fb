#include "edge-agent/adapters/json_parser.h"

#include <simdjson.h>

#include <algorithm>
#include <cstring>

#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

namespace ondemand = simdjson::ondemand;

constexpr std::size_t fields_max = 4096;
constexpr int depth_max = 32;
constexpr std::size_t names_bytes_max = 256 << 10;
constexpr std::size_t reused_buffer_bytes_max = 1 << 20;
constexpr std::string_view not_json = "not valid JSON", not_utf8 = "not valid UTF-8";

bool is_plain_text(std::string_view text) {
  return std::none_of(text.begin(), text.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return (byte < 0x20 && c != '\t' && c != '\r' && c != '\n') || byte == 0x7f;
  });
}

std::string_view right_trim(std::string_view text) {
  while (!text.empty() && (text.back() == ' ' || text.back() == '\n' || text.back() == '\r' || text.back() == '\t'))
    text.remove_suffix(1);
  return text;
}

// From the byte after a string's opening quote to the one before its closing quote.
std::string_view raw_string(const char* begin) {
  const char* at = begin;
  while (*at != '"') at += *at == '\\' ? 2 : 1;
  return {begin, static_cast<std::size_t>(at - begin)};
}

}  // namespace

struct JsonParser::State {
  // A mended payload may be longer than what came.
  explicit State(std::size_t max) : parser(6 * max + 64), bytes_max(max) { names.reserve(names_bytes_max); }

  ondemand::parser parser;
  std::size_t bytes_max;
  std::string padded;  // simdjson reads past the end by up to SIMDJSON_PADDING bytes
  std::string mended;  // a payload that is not quite JSON, as JSON
  std::string names;   // backs the dotted names; reserved before a parse so that views into it hold
  ondemand::document document;
  JsonObject* out = nullptr;

  std::string_view parse(std::string_view json);
  std::string_view parse_bare(std::string_view text);
  std::string_view walk_object(ondemand::object object, std::string_view prefix, int depth);
  std::string_view walk_array(ondemand::array array, std::string_view prefix, int depth);
  std::string_view walk_value(ondemand::value value, JsonField& field, int depth);
  std::string_view scalar(ondemand::value& value, JsonField& field);
  std::string_view join(std::string_view prefix, std::string_view name);
  std::string_view from(const char* begin);
};

// Beyond the reserve a nested field has an empty name: it can be passed through, not named by a rule.
std::string_view JsonParser::State::join(std::string_view prefix, std::string_view name) {
  if (prefix.empty()) return prefix;
  const std::size_t at = names.size(), length = prefix.size() + 1 + name.size();
  if (at + length > names.capacity()) return "";
  names.append(prefix).append(1, '.').append(name);
  return std::string_view(names).substr(at, length);
}

// What was consumed since `begin`, which is up to the next token.
std::string_view JsonParser::State::from(const char* begin) {
  const char* end = nullptr;
  if (document.current_location().get(end)) return {};
  return right_trim({begin, static_cast<std::size_t>(end - begin)});
}

std::string_view JsonParser::State::scalar(ondemand::value& value, JsonField& field) {
  field.raw = field.text = right_trim(value.raw_json_token());
  switch (field.kind) {
    case JsonKind::null: return value.is_null().value_unsafe() && field.raw == "null" ? "" : not_json;
    case JsonKind::boolean: {
      bool ignored = false;
      return value.get_bool().get(ignored) ? not_json : "";
    }
    case JsonKind::string:
      if (field.raw.find('\\') != std::string_view::npos) return value.get_string().get(field.text) ? not_json : "";
      // Nothing to unescape, so no copy: a picture is one string.
      field.text = field.raw.substr(1, field.raw.size() - 2);
      return value.get_raw_json_string().error() || !field.raw.ends_with('"') ? not_json : "";
    default: break;
  }
  // Numbers are never converted; simdjson would refuse those that no double or int64 holds.
  return is_json_number(field.raw) ? "" : not_json;
}

std::string_view JsonParser::State::walk_value(ondemand::value value, JsonField& field, int depth) {
  ondemand::json_type type{};
  if (value.type().get(type)) return not_json;
  const bool listed = field.name.data() != nullptr;
  if (type != ondemand::json_type::object && type != ondemand::json_type::array) {
    field.kind = type == ondemand::json_type::string    ? JsonKind::string
                 : type == ondemand::json_type::number  ? JsonKind::number
                 : type == ondemand::json_type::boolean ? JsonKind::boolean
                                                        : JsonKind::null;
    const std::string_view reason = scalar(value, field);
    if (listed) out->fields.push_back(field);
    return reason;
  }
  if (depth >= depth_max) return "more than 32 levels";
  const char* begin = value.raw_json_token().data();
  const std::size_t self = out->fields.size();
  field.kind = type == ondemand::json_type::object ? JsonKind::object : JsonKind::array;
  if (listed) out->fields.push_back(field);
  std::string_view reason;
  if (field.kind == JsonKind::object) {
    ondemand::object object;
    reason = value.get_object().get(object) ? not_json : walk_object(object, field.name, depth + 1);
  } else {
    ondemand::array array;
    reason = value.get_array().get(array) ? not_json : walk_array(array, field.name, depth + 1);
  }
  if (reason.empty() && listed) out->fields[self].raw = out->fields[self].text = from(begin);
  return reason;
}

std::string_view JsonParser::State::walk_object(ondemand::object object, std::string_view prefix, int depth) {
  for (auto member : object) {
    ondemand::field inner;
    if (std::move(member).get(inner)) return not_json;
    JsonField field;
    const char* key = inner.key().raw();
    const std::string_view raw = raw_string(key);
    field.raw_name = {key - 1, raw.size() + 2};
    field.name = raw;
    if (raw.find('\\') != std::string_view::npos && inner.unescaped_key().get(field.name)) return not_json;
    field.depth = depth;
    if (depth > 1) field.name = prefix.data() == nullptr ? std::string_view{} : join(prefix, field.name);
    if (out->fields.size() >= fields_max) return "more than 4096 fields";
    if (auto reason = walk_value(inner.value(), field, depth); !reason.empty()) return reason;
  }
  return {};
}

// Only elements at the wanted positions get a name and become fields. The others are just checked.
std::string_view JsonParser::State::walk_array(ondemand::array array, std::string_view prefix, int depth) {
  std::size_t position = 0;
  for (auto element : array) {
    ondemand::value value;
    if (std::move(element).get(value)) return not_json;
    JsonField field;
    field.depth = depth;
    if (!prefix.empty() && std::count(out->positions.begin(), out->positions.end(), position) > 0)
      field.name = join(prefix, std::to_string(position));
    ++position;
    if (auto reason = walk_value(value, field, depth); !reason.empty()) return reason;
  }
  return {};
}

std::string_view JsonParser::State::parse(std::string_view json) {
  out->fields.clear();
  names.clear();
  padded.reserve(json.size() + simdjson::SIMDJSON_PADDING);
  padded.assign(json);
  const auto error = parser.iterate(padded.data(), padded.size(), padded.capacity()).get(document);
  if (error == simdjson::UTF8_ERROR) return not_utf8;
  if (error) return is_utf8(json) ? not_json : not_utf8;
  ondemand::json_type type{};
  if (document.type().get(type)) return not_json;
  if (type != ondemand::json_type::object) return "not a JSON object";
  ondemand::object object;
  if (document.get_object().get(object)) return not_json;
  if (auto reason = walk_object(object, {}, 1); !reason.empty()) return reason;
  const char* behind = nullptr;  // document::at_end() is younger than Debian 12's simdjson
  return document.current_location().get(behind) == simdjson::OUT_OF_BOUNDS ? "" : not_json;
}

// 21.5, ON, "open", [1, 2]: what is no JSON is text, unless it begins like JSON.
std::string_view JsonParser::State::parse_bare(std::string_view text) {
  if (!is_utf8(text)) return not_utf8;
  const bool json = text.front() == '"' || text.front() == '[' || text == "true" || text == "false" || text == "null" ||
                    is_json_number(text);
  if (!json && !is_plain_text(text)) return not_json;
  std::string value;
  if (!replace_missing_values(text, value) || (value != "null" && text.front() != '[')) {
    value.clear();
    if (json)
      value = text;
    else
      append_json_string(value, text);
  }
  mended.assign("{\"value\":").append(value).append(1, '}');
  out->bare = true;
  return parse(mended);
}

JsonParser::JsonParser(std::size_t bytes_max) : state_(std::make_unique<State>(bytes_max)) {}
JsonParser::~JsonParser() = default;

std::string_view JsonParser::parse(Bytes document, JsonObject& out) {
  if (state_->padded.capacity() > reused_buffer_bytes_max) state_ = std::make_unique<State>(state_->bytes_max);
  State& s = *state_;
  s.out = &out;
  out.fields.clear();
  out.bare = false;
  if (document.size() > s.bytes_max) return "too large";
  const std::string_view text = trim_payload(as_text(document));
  if (text.empty()) return as_text(document).find('\0') == std::string_view::npos ? "empty" : not_json;
  if (text.front() != '{') return s.parse_bare(text);
  const std::string_view reason = s.parse(text);
  return reason == not_json && replace_missing_values(text, s.mended) ? s.parse(s.mended) : reason;
}

}  // namespace edgelog::agent
