#include "cli/model/object.h"

#include "cli/model/log.h"
#include "common/text/numbers.h"

namespace edgelog::cli {

Object Object::parse(json::Reader& reader, std::string_view text) {
  reader.clear(text.size(), 1);
  return {reader, text};
}

Object::Object(json::Reader& reader, std::string_view text) : reader_(reader), valid_(reader.read(text, fields_)) {
  if (!valid_) fields_.clear();
}

json::Value Object::value(std::string_view name) const {
  for (const json::Field& field : fields_)
    if (field.name == name) return field.value;
  return {};
}

std::string Object::text(std::string_view name, std::size_t bytes_max) const {
  const json::Value found = value(name);
  return std::string(found.kind == json::Kind::string ? found.text.substr(0, bytes_max) : "");
}

std::int64_t Object::count(std::string_view name) const {
  const auto number = text::number_in<std::int64_t>(value(name).raw, unknown);
  return number >= 0 && number <= std::int64_t{1} << 47 ? number : unknown;
}

std::vector<json::Value> Object::array(std::string_view name, std::size_t size_max) const {
  std::vector<json::Value> values;
  const std::string_view raw = value(name).raw;
  if (!raw.starts_with('[') || !reader_.read_array(raw, values)) return {};
  values.resize(std::min(values.size(), size_max));
  return values;
}

}  // namespace edgelog::cli
