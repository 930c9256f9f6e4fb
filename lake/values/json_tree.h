#pragma once
// Reads the small JSON documents that the lake wrote itself. A getter returns a default where the document has
// something else, and sound() tells at the end whether that ever happened. One thread.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::lake {

class JsonTree {
 public:
  using Object = json::Object;

  Object object(std::string_view json);
  std::vector<json::Value> array(std::string_view json);
  // A string without its quotes and escapes, and anything else as it is written.
  std::string_view text(const Object& object, std::string_view name);
  std::int64_t integer(const Object& object, std::string_view name) { return integer(text(object, name)); }
  std::int64_t integer(std::string_view digits);

  bool sound() const { return sound_; }

 private:
  json::Reader reader_;
  bool sound_ = true;
};

}  // namespace edgelog::lake
