#pragma once
// Reads the small JSON documents that the lake wrote itself. A getter returns a default where the document has
// something else, and sound() tells at the end whether that ever happened. One thread.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::lake {

class JsonTree {
 public:
  using Object = std::vector<json::Field>;

  Object object(std::string_view json);
  std::vector<json::Value> array(std::string_view json);
  // A string without its quotes and escapes, and anything else as it is written.
  std::string_view text(const Object& object, std::string_view name);
  std::int64_t integer(const Object& object, std::string_view name) { return integer(text(object, name)); }
  std::int64_t integer(std::string_view digits);
  static bool has(const Object& object, std::string_view name);

  bool sound() const { return sound_; }

 private:
  json::Reader reader_;
  bool sound_ = true;
};

// Builds one JSON object.
class JsonObject {
 public:
  JsonObject& text(std::string_view name, std::string_view value);
  JsonObject& integer(std::string_view name, std::int64_t value) { return raw(name, std::to_string(value)); }
  JsonObject& boolean(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }
  JsonObject& raw(std::string_view name, std::string_view json);
  JsonObject& array(std::string_view name, const std::vector<std::string>& items);
  std::string json() const { return members_.empty() ? "{}" : members_ + '}'; }

 private:
  std::string members_;
};

}  // namespace edgelog::lake
