#include "connect/lake/requests/json_tree.h"

#include <algorithm>

#include "common/json/writer.h"
#include "common/text/numbers.h"

namespace edgelog::lake {

JsonTree::Object JsonTree::object(std::string_view json) {
  Object fields;
  if (reader_.read(json, fields)) return fields;
  sound_ = false;
  return {};
}

std::vector<json::Value> JsonTree::array(std::string_view json) {
  std::vector<json::Value> values;
  if (reader_.read_array(json, values)) return values;
  sound_ = false;
  return {};
}

bool JsonTree::has(const Object& object, std::string_view name) {
  return std::ranges::find(object, name, &json::Field::name) != object.end();
}

std::string_view JsonTree::text(const Object& object, std::string_view name) {
  const auto found = std::ranges::find(object, name, &json::Field::name);
  if (found != object.end()) return found->value.text;
  sound_ = false;
  return "";
}

std::int64_t JsonTree::integer(std::string_view digits) {
  const auto value = text::to_number<std::int64_t>(digits);
  sound_ = sound_ && value;
  return value.value_or(0);
}

JsonObject& JsonObject::text(std::string_view name, std::string_view value) { return raw(name, json::quoted(value)); }

JsonObject& JsonObject::raw(std::string_view name, std::string_view json) {
  members_ += members_.empty() ? '{' : ',';
  json::append_string(members_, name);
  members_.append(":").append(json);
  return *this;
}

JsonObject& JsonObject::array(std::string_view name, const std::vector<std::string>& items) {
  raw(name, "[");
  for (const std::string& item : items) members_.append(&item == items.data() ? "" : ",").append(item);
  members_ += ']';
  return *this;
}

}  // namespace edgelog::lake
