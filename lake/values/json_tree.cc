#include "lake/values/json_tree.h"

#include "common/text/numbers.h"

namespace edgelog::lake {

JsonTree::Object JsonTree::object(std::string_view json) {
  Object fields(reader_, json);
  sound_ = sound_ && fields.valid();
  return fields;
}

std::vector<json::Value> JsonTree::array(std::string_view json) {
  std::vector<json::Value> values;
  if (reader_.read_array(json, values)) return values;
  sound_ = false;
  return {};
}

std::string_view JsonTree::text(const Object& object, std::string_view name) {
  sound_ = sound_ && object.has(name);
  return object.value(name).text;
}

std::int64_t JsonTree::integer(std::string_view digits) {
  const auto value = text::to_number<std::int64_t>(digits);
  sound_ = sound_ && value;
  return value.value_or(0);
}

}  // namespace edgelog::lake
