#pragma once
// The fields of a JSON object, by name. Anybody who may write to a topic can put anything there, so a field that is
// absent or of another type is no error: it reads as empty or unknown. Valid until the reader is cleared.
#include <cstdint>
#include <string>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::cli {

class Object {
 public:
  // Clears the reader first.
  static Object parse(json::Reader& reader, std::string_view text);
  Object(json::Reader& reader, std::string_view text);

  bool valid() const { return valid_; }
  const std::vector<json::Field>& fields() const { return fields_; }
  json::Value value(std::string_view name) const;
  std::string text(std::string_view name, std::size_t bytes_max = 256) const;
  // From 0 to 2^47, so that sums cannot overflow; else unknown.
  std::int64_t count(std::string_view name) const;
  bool is_true(std::string_view name) const { return value(name).raw == "true"; }
  std::vector<json::Value> array(std::string_view name, std::size_t size_max) const;

 private:
  json::Reader& reader_;
  std::vector<json::Field> fields_;
  bool valid_;
};

}  // namespace edgelog::cli
