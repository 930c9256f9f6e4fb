#pragma once
// The fields of a JSON object, by name. A field that is absent or of another type reads as empty or zero, because other
// programs and other versions write these objects. Of two fields with one name, the last counts.
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::json {

class Object {
 public:
  static constexpr std::size_t no_limit = std::numeric_limits<std::size_t>::max();

  // An object that is not valid, and has no fields.
  Object() = default;
  // Keeps the fields in the memory of `reader`, until that is cleared.
  Object(Reader& reader, std::string_view text);
  // Keeps the fields in memory of its own, which costs more. Returns nothing unless `text` is one JSON object.
  static std::optional<Object> parse(std::string_view text);

  bool valid() const { return valid_; }
  const std::vector<Field>& fields() const { return fields_; }
  auto begin() const { return fields_.begin(); }
  auto end() const { return fields_.end(); }

  bool has(std::string_view name) const;
  Value value(std::string_view name) const;
  std::string text(std::string_view name, std::size_t bytes_max = no_limit) const;
  std::int64_t integer(std::string_view name) const;
  bool is_true(std::string_view name) const { return value(name).raw == "true"; }
  // Returns an object or an array as it is written.
  std::string_view nested(std::string_view name) const;
  Object object(std::string_view name) const;
  std::vector<Value> array(std::string_view name, std::size_t size_max = no_limit) const;
  // Returns those elements of an array that are objects.
  std::vector<Object> objects(std::string_view name) const;
  // Returns all fields that are strings.
  std::map<std::string, std::string> texts() const;

 private:
  Object child(std::string_view text) const;

  std::shared_ptr<Reader> owned_;  // It is null if the reader is the caller's.
  Reader* reader_ = nullptr;
  std::vector<Field> fields_;
  bool valid_ = false;
};

}  // namespace edgelog::json
