#pragma once
// The fields of one small JSON object, for the decoders of this folder. A field that is absent, or of another type,
// reads as empty or zero.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::fleet {

using TextMap = std::map<std::string, std::string>;

class JsonFields {
 public:
  // Nothing unless `text` is one JSON object.
  static std::optional<JsonFields> parse(std::string_view text);

  std::string text(std::string_view name) const;
  std::int64_t integer(std::string_view name) const;
  bool is_true(std::string_view name) const;
  std::string_view nested(std::string_view name) const;  // an object or array, as it is written
  JsonFields object(std::string_view name) const;
  std::vector<JsonFields> objects(std::string_view name) const;
  TextMap texts() const;  // all fields that are strings

 private:
  struct Field {
    json::Kind kind;
    std::string text;
  };
  std::string_view find(std::string_view name, json::Kind kind) const;

  std::map<std::string, Field, std::less<>> fields_;
};

std::string json_object(const TextMap& texts);
// At most so many bytes, without a part of a character.
std::string_view cut_to(std::string_view text, std::size_t bytes_max);

}  // namespace edgelog::fleet
