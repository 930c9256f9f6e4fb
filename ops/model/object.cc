#include "ops/model/object.h"

#include "common/text/numbers.h"
#include "ops/model/log.h"

namespace edgelog::ops {

Object Object::parse(json::Reader& reader, std::string_view text) {
  reader.clear(text.size(), 1);
  return {reader, text};
}

std::int64_t Object::count(std::string_view name) const {
  const auto number = text::number_in<std::int64_t>(value(name).raw, unknown);
  return number >= 0 && number <= std::int64_t{1} << 47 ? number : unknown;
}

}  // namespace edgelog::ops
