#pragma once
// Chooses the encoding for the values of a column chunk, and encodes them.
#include <span>
#include <string>

#include "lake/parquet/format.h"

namespace edgelog::lake::parquet {

struct EncodedValues {
  Encoding encoding = plain;
  std::string dictionary = {};  // Only with rle_dictionary.
  std::size_t dictionary_size = 0;
  std::optional<std::pair<std::string, std::string>> bounds = {};  // The least and the greatest value, as statistics.
};

// Appends `values` to `page`. For a column of bytes they are indexes in `texts`.
EncodedValues encode_values(Type type, std::span<const std::int64_t> values, const Dictionary& texts,
                            std::string& page);

}  // namespace edgelog::lake::parquet
