#pragma once
// A stream of bytes as lines of UTF-8: see README.md. Pure but for a named encoding's tables; one thread.
//
//   text::Lines lines;
//   text::Line line;
//   lines.feed(bytes);  // as they arrive; lines.end() after the last
//   while (lines.next(line)) use(line);
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/text/encoding.h"

namespace edgelog::text {

struct Line {
  std::string_view text;     // without its line end; valid until the next call of feed() or next()
  std::uint64_t number = 0;  // from 1
  std::string fault;         // why it cannot be read, and then `text` has the bytes as they are; empty: all is well
  std::size_t column = 0;    // where bytes are no text, in characters from 1; 0: the fault is another one
};

class Lines {
 public:
  // `encoding`: of lines that are not ASCII, where no byte-order mark says otherwise; null: UTF-8. It outlives this
  // object. A line of more than `line_bytes_max` is a fault, and only its start is kept.
  explicit Lines(std::size_t line_bytes_max, Encoding* encoding = nullptr)
      : line_bytes_max_(line_bytes_max), encoding_(encoding) {}

  // Take all lines between two calls: what is not taken stays in memory.
  void feed(std::string_view bytes);
  void end();  // the stream is over: what follows the last line end is a line too
  // False: more bytes are needed, or this was the end.
  bool next(Line& line);

  // Instead of next(), for a format that is not made of lines: all text since the last call, with its line ends and
  // unchecked. Valid until the next call of feed() or end().
  std::string_view take_text() {
    const std::string_view text = std::string_view(buffer_).substr(begin_);
    begin_ = searched_ = buffer_.size();
    return text;
  }

  bool is_utf16() const { return form_ == Form::utf16_little || form_ == Form::utf16_big; }

 private:
  enum class Form : unsigned char { unknown, bytes, utf16_little, utf16_big };
  void detect();
  void decode_utf16();
  void check(Line& line);
  void refuse(Line& line, std::size_t at, std::string why) const;

  std::size_t line_bytes_max_;
  Encoding* encoding_;
  Form form_ = Form::unknown;
  std::string raw_;        // bytes whose form is unknown, or half a character of UTF-16
  std::string buffer_;     // [begin_, size) is not yet given out
  std::string converted_;  // the line, from a named encoding
  std::size_t begin_ = 0, searched_ = 0;
  std::uint64_t number_ = 0;
  char32_t high_ = 0;  // the first half of a surrogate pair
  bool ended_ = false, after_cr_ = false, encoding_checked_ = false;
};

// All of a small file as UTF-8 with "\n" as line ends. Code::invalid: "NAME:LINE:COLUMN: why".
Result<std::string> read_whole(std::string_view bytes, const std::string& name);

}  // namespace edgelog::text
