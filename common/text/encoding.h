#pragma once
// Turns bytes into UTF-8 with the system's iconv. They are in the encoding that their byte-order mark names, or else in
// the one that the caller names, or else in UTF-8. Nothing is guessed. One thread.
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::text {

inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";              // U+FEFF
inline constexpr std::string_view replacement_character = "\xef\xbf\xbd";  // U+FFFD

struct ByteOrderMark {
  std::string_view bytes;
  const char* encoding;  // empty: UTF-8
};
inline constexpr ByteOrderMark byte_order_marks[] = {
    {utf8_mark, ""}, {"\xff\xfe", "UTF-16LE"}, {"\xfe\xff", "UTF-16BE"}};
// The mark with which the bytes begin, or null.
const ByteOrderMark* mark_of(std::string_view bytes);

class Encoding {
 public:
  // Code::invalid: the system does not know the name.
  static Result<Encoding> named(const std::string& name);
  Encoding(Encoding&&) noexcept;
  ~Encoding();

  const std::string& name() const { return name_; }
  std::size_t unit_bytes() const { return unit_bytes_; }  // 2 in UTF-16, and 1 in what extends ASCII

  // Appends the next piece of a stream to `utf8`, with `misfit` in the place of each unit that is no text. Returns the
  // bytes that it has used: all but the beginning of a character, unless the piece `is_last`.
  std::size_t decode(std::string_view piece, bool is_last, std::string_view misfit, std::string& utf8);

 private:
  struct Converter;
  Encoding(std::string name, std::unique_ptr<Converter> converter);
  std::string name_;
  std::unique_ptr<Converter> converter_;
  std::size_t unit_bytes_ = 1;
};

// A whole message as valid UTF-8, without its mark, and with U+FFFD for what does not fit. An empty or unknown
// `encoding` names none.
std::string decode(std::string_view bytes, const std::string& encoding);

}  // namespace edgelog::text
