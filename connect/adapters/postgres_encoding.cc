#include "connect/adapters/postgres_encoding.h"

#include <fmt/format.h>

namespace edgelog::connect {

Status CodePage::load(Postgres& database) {
  const char* reported = PQparameterStatus(database.get(), "server_encoding");
  const std::string name = reported == nullptr ? "" : reported;
  if (name == name_) return Ok{};
  *this = {};
  const bool single_byte = name.starts_with("WIN") || name.starts_with("LATIN") || name.starts_with("ISO_8859");
  for (int byte = 0x80; single_byte && byte <= 0xff; ++byte) {
    std::string state;
    const auto result = database.run(fmt::format("SELECT pg_catalog.chr({})", byte), &state);
    if (!result && state != "22P05") return result.error();
    upper_.push_back(result ? PQgetvalue(result->get(), 0, 0) : "\xff");
    has_gaps_ = has_gaps_ || !result;
  }
  name_ = name;
  return Ok{};
}

std::string CodePage::to_utf8(std::string_view text) const {
  std::string converted;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80)
      converted += c;
    else
      converted += upper_[byte - 0x80U];
  }
  return converted;
}

}  // namespace edgelog::connect
