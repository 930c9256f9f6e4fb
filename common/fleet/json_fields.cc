#include "common/fleet/json_fields.h"

#include "common/json/writer.h"
#include "common/text/numbers.h"

namespace edgelog::fleet {

std::optional<JsonFields> JsonFields::parse(std::string_view text) {
  json::Reader reader;
  reader.clear(text.size(), 1);
  std::vector<json::Field> found;
  if (!reader.read(text, found)) return std::nullopt;
  JsonFields object;
  for (const auto& [name, value] : found) object.fields_[std::string(name)] = {value.kind, std::string(value.text)};
  return object;
}

std::string_view JsonFields::find(std::string_view name, json::Kind kind) const {
  const auto found = fields_.find(name);
  return found != fields_.end() && found->second.kind == kind ? found->second.text : std::string_view{};
}

std::string JsonFields::text(std::string_view name) const { return std::string(find(name, json::Kind::string)); }

std::int64_t JsonFields::integer(std::string_view name) const {
  return text::to_number<std::int64_t>(find(name, json::Kind::number)).value_or(0);
}

bool JsonFields::is_true(std::string_view name) const { return find(name, json::Kind::boolean) == "true"; }

std::string_view JsonFields::nested(std::string_view name) const { return find(name, json::Kind::nested); }

JsonFields JsonFields::object(std::string_view name) const {
  return nested(name).starts_with('{') ? parse(nested(name)).value_or(JsonFields{}) : JsonFields{};
}

std::vector<JsonFields> JsonFields::objects(std::string_view name) const {
  const std::string_view array = nested(name);
  std::vector<JsonFields> found;
  if (!array.starts_with('[') || array == "[]") return found;
  json::Reader reader;
  reader.clear(array.size(), 1);
  std::vector<json::Value> values;
  if (!reader.read_array(array, values)) return found;
  for (const json::Value& value : values)
    if (auto one = parse(value.raw)) found.push_back(std::move(*one));
  return found;
}

TextMap JsonFields::texts() const {
  TextMap found;
  for (const auto& [name, field] : fields_)
    if (field.kind == json::Kind::string) found.emplace(name, field.text);
  return found;
}

std::string json_object(const TextMap& texts) {
  std::string out = "{";
  for (const auto& [name, text] : texts) {
    if (out.size() > 1) out += ',';
    json::append_string(out, name);
    out += ':';
    json::append_string(out, text);
  }
  return out + '}';
}

std::string_view cut_to(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  while (bytes_max > 0 && (static_cast<unsigned char>(text[bytes_max]) & 0xc0) == 0x80) --bytes_max;
  return text.substr(0, bytes_max);
}

}  // namespace edgelog::fleet
