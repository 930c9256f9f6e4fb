#include "common/fleet/json_fields.h"

#include "common/json/builder.h"

namespace edgelog::fleet {

std::string json_object(const TextMap& texts) {
  json::Builder object;
  for (const auto& [name, text] : texts) object.text(name, text);
  return object.json();
}

std::string_view cut_to(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  while (bytes_max > 0 && (static_cast<unsigned char>(text[bytes_max]) & 0xc0) == 0x80) --bytes_max;
  return text.substr(0, bytes_max);
}

}  // namespace edgelog::fleet
