#pragma once
// Avro's container file with one block that is not compressed. The source is
// https://avro.apache.org/docs/1.11.1/specification/. Records are written and read field by field, by who knows them.
#include <map>
#include <string>
#include <string_view>

#include "lake/parquet/bytes.h"

namespace edgelog::lake::avro {

inline void put_bytes(std::string& out, std::string_view bytes) {
  put_signed(out, std::ssize(bytes));
  out += bytes;
}
inline std::string_view take_bytes(Cursor& from) { return from.take(static_cast<std::uint64_t>(from.take_signed())); }

// Comes before an optional value, whose schema is ["null", TYPE].
inline bool put_present(std::string& out, bool present) {
  put_signed(out, present ? 1 : 0);
  return present;
}
inline bool take_present(Cursor& from) { return from.take_signed() != 0; }

std::string container(const std::map<std::string, std::string>& header, std::size_t count, std::string_view records);
// Leaves `file` with just the records, and returns their number.
std::size_t open_container(Cursor& file);

}  // namespace edgelog::lake::avro
