#include "common/json/reader.h"

#include <fmt/format.h>
#include <simdjson.h>

#include <algorithm>

#include "common/text/numbers.h"

namespace edgelog::json {
namespace {

namespace od = simdjson::ondemand;

std::string_view trimmed(std::string_view token) {
  while (!token.empty() &&
         (token.back() == ' ' || token.back() == '\t' || token.back() == '\n' || token.back() == '\r'))
    token.remove_suffix(1);
  return token;
}

bool is_literal(std::string_view token) { return token == "true" || token == "false" || token == "null"; }

// On-demand parsing validates only what is read, and does not limit the depth.
simdjson::error_code walk(od::value value, int depth) {
  constexpr int nesting_max = 500;
  if (depth > nesting_max) return simdjson::DEPTH_ERROR;
  od::json_type type{};
  if (auto error = value.type().get(type)) return error;
  switch (type) {
    case od::json_type::object:
      for (auto field : value.get_object()) {
        if (field.error()) return field.error();
        std::string_view name;
        if (auto error = field.unescaped_key().get(name)) return error;
        if (auto error = walk(field.value(), depth + 1)) return error;
      }
      return simdjson::SUCCESS;
    case od::json_type::array:
      for (auto item : value.get_array()) {
        if (item.error()) return item.error();
        if (auto error = walk(item.value(), depth + 1)) return error;
      }
      return simdjson::SUCCESS;
    case od::json_type::string: return value.get_string().error();
    case od::json_type::number:  // a number beyond a double is still JSON
      return text::is_json_number(trimmed(value.raw_json_token())) ? simdjson::SUCCESS : simdjson::NUMBER_ERROR;
    default: return is_literal(trimmed(value.raw_json_token())) ? simdjson::SUCCESS : simdjson::T_ATOM_ERROR;
  }
}

simdjson::padded_string_view padded(std::string_view text) {
  return simdjson::padded_string_view(text.data(), text.size(), text.size() + simdjson::SIMDJSON_PADDING);
}

simdjson::simdjson_result<std::string_view> whole(od::value value, od::json_type type) {
  if (type == od::json_type::array) {
    od::array array;
    if (auto error = value.get_array().get(array)) return error;
    return array.raw_json();
  }
  od::object object;
  if (auto error = value.get_object().get(object)) return error;
  return object.raw_json();
}

}  // namespace

struct Reader::Parsers {
  od::parser outer, nested;

  simdjson::error_code read_nested(od::value value, od::json_type type, Value& to) {
    std::string_view raw;
    if (auto error = whole(value, type).get(raw)) return error;
    raw = trimmed(raw);
    to = {Kind::nested, raw, raw};
    // Whatever follows within the block is readable: the rest of the text and its padding.
    od::document inner;
    if (auto error = nested.iterate(padded(raw)).get(inner)) return error;
    od::value all;
    if (auto error = inner.get_value().get(all)) return error;
    return walk(all, 1);
  }

  // A string loses quotes and escapes; all else stays as it is written.
  static simdjson::error_code read_simple(od::value value, od::json_type type, std::deque<std::string>& unescaped,
                                          Value& to) {
    const std::string_view token = trimmed(value.raw_json_token());
    to = {Kind::number, token, token};
    if (type == od::json_type::number) return text::is_json_number(token) ? simdjson::SUCCESS : simdjson::NUMBER_ERROR;
    if (type != od::json_type::string) {
      to.kind = token == "null" ? Kind::null : Kind::boolean;
      return is_literal(token) ? simdjson::SUCCESS : simdjson::T_ATOM_ERROR;
    }
    std::string_view plain;
    if (auto error = value.get_string().get(plain)) return error;
    to.kind = Kind::string;
    to.text = token.substr(1, token.size() - 2);
    if (plain != to.text) to.text = unescaped.emplace_back(plain);
    return simdjson::SUCCESS;
  }

  simdjson::error_code read_field(simdjson::simdjson_result<od::field> entry, std::string_view text,
                                  std::deque<std::string>& unescaped, Field& to) {
    if (entry.error()) return entry.error();
    const char* begin = entry.key().value_unsafe().raw();
    const std::string_view rest(begin, static_cast<std::size_t>(text.data() + text.size() - begin));
    to.name = rest.substr(0, rest.find('"'));
    std::string_view plain;
    if (auto error = entry.unescaped_key().get(plain)) return error;
    if (plain != to.name) to.name = unescaped.emplace_back(plain);
    od::value value;
    if (auto error = entry.value().get(value)) return error;
    return read_value(value, unescaped, to.value);
  }

  simdjson::error_code read_value(od::value value, std::deque<std::string>& unescaped, Value& to) {
    od::json_type type{};
    if (auto error = value.type().get(type)) return error;
    const bool nests = type == od::json_type::object || type == od::json_type::array;
    return nests ? read_nested(value, type, to) : read_simple(value, type, unescaped, to);
  }
};

Reader::Reader() : parsers_(std::make_unique<Parsers>()) {}
Reader::~Reader() = default;

void Reader::clear(std::size_t bytes, std::size_t records) {
  more_.clear();
  unescaped_.clear();
  used_ = 0;
  const std::size_t wanted = bytes + records * simdjson::SIMDJSON_PADDING;
  // A block that one large batch has blown up is freed in time.
  if (block_.size() < wanted || block_.size() > 4 * wanted + (1 << 20)) block_ = std::vector<char>(wanted);
}

std::string_view Reader::keep(std::string_view text) {
  const std::size_t size = text.size() + simdjson::SIMDJSON_PADDING;
  char* to = nullptr;
  if (used_ + size <= block_.size()) {
    to = block_.data() + used_;
    used_ += size;
  } else {
    to = more_.emplace_back(size).data();
  }
  text.copy(to, text.size());
  return {to, text.size()};
}

Status Reader::read(std::string_view text, std::vector<Field>& fields) {
  const auto not_json = [](simdjson::error_code error) {
    return Error{Code::invalid, fmt::format("not a JSON object: {}", simdjson::error_message(error))};
  };
  text = keep(text);
  od::document document;
  if (auto error = parsers_->outer.iterate(padded(text)).get(document)) return not_json(error);
  od::object object;
  if (auto error = document.get_object().get(object)) return not_json(error);
  for (auto entry : object) {
    Field field;
    if (auto error = parsers_->read_field(entry, text, unescaped_, field)) return not_json(error);
    fields.push_back(field);
  }
  if (document.current_location().error() != simdjson::OUT_OF_BOUNDS) return not_json(simdjson::TRAILING_CONTENT);
  return Ok{};
}

Status Reader::read_array(std::string_view text, std::vector<Value>& values) {
  const auto not_json = [](simdjson::error_code error) {
    return Error{Code::invalid, fmt::format("not a JSON array: {}", simdjson::error_message(error))};
  };
  od::document document;
  if (auto error = parsers_->outer.iterate(padded(keep(text))).get(document)) return not_json(error);
  od::array array;
  if (auto error = document.get_array().get(array)) return not_json(error);
  for (auto item : array) {
    if (item.error()) return not_json(item.error());
    if (auto error = parsers_->read_value(item.value(), unescaped_, values.emplace_back())) return not_json(error);
  }
  if (document.current_location().error() != simdjson::OUT_OF_BOUNDS) return not_json(simdjson::TRAILING_CONTENT);
  return Ok{};
}

}  // namespace edgelog::json
