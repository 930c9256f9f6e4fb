#include "lake/parquet/values.h"

#include <algorithm>

#include "lake/parquet/encodings.h"

namespace edgelog::lake::parquet {
namespace {

constexpr std::size_t bound_bytes_max = 64;

using Values = std::span<const std::int64_t>;

template <class T>
std::string little_bytes(T value) {
  std::string bytes;
  put_little(bytes, value);
  return bytes;
}

void put_indexes(std::string& page, Values indexes, std::size_t dictionary_size) {
  const auto width = static_cast<unsigned>(std::bit_width((dictionary_size - 1) | 1));
  page += static_cast<char>(width);
  put_runs(page, indexes, width);
}

void put_text(std::string& out, std::string_view text) {
  put_little(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

// The dictionary has only what these rows use: `texts` may also hold the values of erased rows.
EncodedValues encode_texts(Values values, const Dictionary& texts, std::string& page) {
  EncodedValues encoded;
  std::vector<std::int32_t> renumbered(texts.size(), -1);
  std::vector<std::int64_t> indexes(values.size());
  std::string_view least = texts.at(static_cast<std::size_t>(values[0])), greatest = least;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const auto old = static_cast<std::size_t>(values[i]);
    if (renumbered[old] < 0) {
      renumbered[old] = static_cast<std::int32_t>(encoded.dictionary_size++);
      put_text(encoded.dictionary, texts.at(old));
      least = std::min(least, texts.at(old));
      greatest = std::max(greatest, texts.at(old));
    }
    indexes[i] = renumbered[old];
  }
  if (std::max(least.size(), greatest.size()) <= bound_bytes_max) encoded.bounds.emplace(least, greatest);
  if (encoded.dictionary_size == values.size()) {
    page += std::exchange(encoded.dictionary, {});
  } else {
    encoded.encoding = rle_dictionary;
    put_indexes(page, indexes, encoded.dictionary_size);
  }
  return encoded;
}

// Sensors repeat a few readings, so most columns of numbers get a dictionary.
EncodedValues encode_numbers(Values values, std::string& page) {
  const auto bytes_of = [](Values some) {
    return std::string_view(reinterpret_cast<const char*>(some.data()), some.size_bytes());
  };
  EncodedValues encoded;
  const auto as_double = [](std::int64_t bits) { return std::bit_cast<double>(bits); };
  const auto [least, greatest] = std::ranges::minmax(values, {}, as_double);
  // The format wants a bound of zero to cover both zeros.
  encoded.bounds.emplace(little_bytes(as_double(least) == 0 ? -0.0 : as_double(least)),
                         little_bytes(as_double(greatest) == 0 ? 0.0 : as_double(greatest)));
  Dictionary distinct;
  std::vector<std::int64_t> indexes(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    indexes[i] = distinct.add(bytes_of(values.subspan(i, 1)));
    if (distinct.size() <= values.size() / 3) continue;
    page += bytes_of(values);
    return encoded;
  }
  encoded.encoding = rle_dictionary;
  encoded.dictionary_size = distinct.size();
  for (std::size_t i = 0; i < distinct.size(); ++i) encoded.dictionary += distinct.at(i);
  put_indexes(page, indexes, distinct.size());
  return encoded;
}

}  // namespace

EncodedValues encode_values(Type type, Values values, const Dictionary& texts, std::string& page) {
  if (values.empty()) return {};
  if (holds_bytes(type)) return encode_texts(values, texts, page);
  if (type == Type::number) return encode_numbers(values, page);
  if (type == Type::boolean) {
    put_packed(page, values, 1);
    return {};
  }
  put_deltas(page, values);
  const auto [least, greatest] = std::ranges::minmax(values);
  return {.encoding = delta_binary_packed, .bounds = std::pair(little_bytes(least), little_bytes(greatest))};
}

}  // namespace edgelog::lake::parquet
