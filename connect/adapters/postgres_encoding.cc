#include "connect/adapters/postgres_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstddef>

namespace edgelog::connect {
namespace {

// SQL for the codes above ASCII that an EUC encoding may have, in hex.
std::string possible_codes(std::string_view encoding) {
  // Two bytes, behind a prefix for each further plane; or 0x8e and one byte, for half-width katakana.
  const char* planes = encoding == "EUC_TW"            ? ",8ea1,8ea2,8ea3,8ea4,8ea5,8ea6,8ea7"
                       : encoding.starts_with("EUC_J") ? ",8f"
                                                       : "";
  return fmt::format(R"(SELECT plane || to_hex(a) || to_hex(b)
      FROM unnest('{{""{}}}'::text[]) plane, generate_series(161, 254) a, generate_series(161, 254) b
      UNION ALL SELECT '8e' || to_hex(a) FROM generate_series(161, 254) a)",
                     planes);
}

// No function tells whether a code has a character, so each is tried. A setting carries the result out of the block.
constexpr const char* characters_sql = R"(DO $$
    DECLARE code text; known text[] := '{{}}';
    BEGIN
      FOR code IN {} LOOP
        BEGIN
          PERFORM pg_catalog.convert(decode(code, 'hex'), getdatabaseencoding(), 'UTF8');
          known := array_append(known, code);
        EXCEPTION WHEN untranslatable_character OR character_not_in_repertoire THEN NULL;
        END;
      END LOOP;
      PERFORM set_config('edgelog.codes', known::text, true);
    END $$;
    SELECT code, pg_catalog.convert_from(decode(code, 'hex'), getdatabaseencoding())
    FROM unnest(current_setting('edgelog.codes')::text[]) code)";

bool is_ascii(char c) { return static_cast<unsigned char>(c) < 0x80; }

}  // namespace

Status CodePage::load(Postgres& database) {
  const char* reported = PQparameterStatus(database.get(), "server_encoding");
  const std::string name = reported == nullptr ? "" : reported;
  if (name == name_) return Ok{};
  *this = {};
  if (name.starts_with("WIN") || name.starts_with("LATIN") || name.starts_with("ISO_8859")) TRY(load_bytes(database));
  if (name.starts_with("EUC_")) TRY(load_euc(database, name));
  name_ = name;
  encoding_ = pg_char_to_encoding(name.c_str());
  return Ok{};
}

Status CodePage::load_bytes(Postgres& database) {
  for (std::uint32_t byte = 0x80; byte <= 0xff; ++byte) {
    std::string state;
    const auto result = database.run(fmt::format("SELECT pg_catalog.chr({})", byte), &state);
    if (!result && state != "22P05") return result.error();
    if (result) characters_.emplace(byte, PQgetvalue(result->get(), 0, 0));
    has_gaps_ = has_gaps_ || !result;
  }
  return Ok{};
}

Status CodePage::load_euc(Postgres& database, std::string_view name) {
  std::string state;
  const auto result = database.run(fmt::format(characters_sql, possible_codes(name)), &state);
  // Without PL/pgSQL the server converts. That works until a row has a code without a character.
  if (!result && (state == "42704" || state == "42501")) return Ok{};
  if (!result) return result.error();
  for (int row = 0; row < PQntuples(result->get()); ++row) {
    const std::string_view hex = PQgetvalue(result->get(), row, 0);
    std::uint32_t code = 0;
    std::from_chars(hex.data(), hex.data() + hex.size(), code, 16);
    characters_.emplace(code, PQgetvalue(result->get(), row, 1));
  }
  has_gaps_ = true;
  return Ok{};
}

std::string CodePage::to_utf8(std::string_view text) const {
  std::string converted;
  for (std::size_t at = 0; at < text.size();) {
    if (is_ascii(text[at])) {
      converted += text[at++];
      continue;
    }
    // No byte of a longer code is ASCII. So a code that was cut short does not swallow the quote behind it.
    const std::size_t end = std::min(text.size(), at + static_cast<std::size_t>(PQmblen(&text[at], encoding_)));
    std::uint32_t code = 0;
    for (; at < end && !is_ascii(text[at]); ++at) code = code << 8 | static_cast<unsigned char>(text[at]);
    const auto found = characters_.find(code);
    converted += found != characters_.end() ? std::string_view(found->second) : "\xff";
  }
  return converted;
}

}  // namespace edgelog::connect
