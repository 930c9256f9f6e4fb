#pragma once
// The numbers of https://github.com/apache/parquet-format/blob/master/src/main/thrift/parquet.thrift that we use.
#include <string_view>

#include "lake/rows/rows.h"

namespace edgelog::lake::parquet {

inline constexpr std::string_view magic = "PAR1";
// The footer's property with a line "ID KIND FIELD" for each column whose name and type do not tell its field. KIND is
// j for JSON, n for a nested value, and otherwise f. With it, a table that has lost its metadata can be repaired.
inline constexpr std::string_view fields_property = "edgelog.fields";
inline constexpr int converted_utf8 = 0, converted_timestamp_micros = 10;
inline constexpr std::size_t group_rows_max = 131'072;

enum Physical { physical_boolean = 0, physical_int64 = 2, physical_double = 5, physical_bytes = 6 };
enum Encoding { plain = 0, rle = 3, delta_binary_packed = 5, rle_dictionary = 8 };
enum PageType { data_page = 0, dictionary_page = 2 };
inline constexpr int codec_zstd = 6;

constexpr Physical physical_of(Type type) {
  if (holds_bytes(type)) return physical_bytes;
  if (type == Type::number) return physical_double;
  return type == Type::boolean ? physical_boolean : physical_int64;
}

}  // namespace edgelog::lake::parquet
