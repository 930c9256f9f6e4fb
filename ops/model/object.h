#pragma once
// A JSON object from a topic. Anybody who may write to the topic can put anything there, so texts and counts have
// limits. It is valid until its reader is cleared.
#include <cstdint>
#include <string>
#include <vector>

#include "common/json/object.h"

namespace edgelog::ops {

class Object : public json::Object {
 public:
  // Clears the reader first.
  static Object parse(json::Reader& reader, std::string_view text);
  Object(json::Reader& reader, std::string_view text) : json::Object(reader, text) {}

  std::string text(std::string_view name, std::size_t bytes_max = 256) const {
    return json::Object::text(name, bytes_max);
  }
  // Returns a number from 0 to 2^47, so that sums cannot overflow, or else `unknown`.
  std::int64_t count(std::string_view name) const;
};

}  // namespace edgelog::ops
