#include "common/json/object.h"

#include <algorithm>

#include "common/text/numbers.h"

namespace edgelog::json {

Object::Object(Reader& reader, std::string_view text) : reader_(&reader), valid_(reader.read(text, fields_)) {
  if (!valid_) fields_.clear();
}

std::optional<Object> Object::parse(std::string_view text) {
  auto reader = std::make_shared<Reader>();
  reader->clear(text.size(), 1);
  Object parsed(*reader, text);
  parsed.owned_ = std::move(reader);
  return parsed.valid() ? std::optional(std::move(parsed)) : std::nullopt;
}

Object Object::child(std::string_view text) const {
  if (!text.starts_with('{')) return {};
  Object inner(*reader_, text);
  inner.owned_ = owned_;
  return inner;
}

bool Object::has(std::string_view name) const { return std::ranges::find(fields_, name, &Field::name) != end(); }

Value Object::value(std::string_view name) const {
  const auto found = std::ranges::find(fields_.rbegin(), fields_.rend(), name, &Field::name);
  return found == fields_.rend() ? Value{} : found->value;
}

std::string Object::text(std::string_view name, std::size_t bytes_max) const {
  const Value found = value(name);
  return std::string(found.kind == Kind::string ? found.text.substr(0, bytes_max) : "");
}

std::int64_t Object::integer(std::string_view name) const {
  return text::to_number<std::int64_t>(value(name).raw).value_or(0);
}

std::string_view Object::nested(std::string_view name) const {
  const Value found = value(name);
  return found.kind == Kind::nested ? found.raw : "";
}

Object Object::object(std::string_view name) const { return child(nested(name)); }

std::vector<Value> Object::array(std::string_view name, std::size_t size_max) const {
  std::vector<Value> values;
  const std::string_view raw = nested(name);
  if (!raw.starts_with('[') || !reader_->read_array(raw, values)) return {};
  values.resize(std::min(values.size(), size_max));
  return values;
}

std::vector<Object> Object::objects(std::string_view name) const {
  std::vector<Object> found;
  for (const Value& element : array(name))
    if (Object one = child(element.raw); one.valid()) found.push_back(std::move(one));
  return found;
}

std::map<std::string, std::string> Object::texts() const {
  std::map<std::string, std::string> found;
  for (const Field& field : fields_) {
    found.erase(std::string(field.name));
    if (field.value.kind == Kind::string) found.emplace(field.name, field.value.text);
  }
  return found;
}

}  // namespace edgelog::json
