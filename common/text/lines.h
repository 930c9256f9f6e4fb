#pragma once
// A stream of bytes as lines of UTF-8: see README.md. Pure but for a named encoding's tables; one thread.
//
//   text::Lines lines;
//   text::Line line;
//   lines.feed(bytes);  // as they arrive; lines.end() after the last
//   while (lines.next(line)) use(line);
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/text/encoding.h"

namespace edgelog::text {

struct Line {
  std::string_view text;     // without its line end; valid until the next call of feed() or next()
  std::uint64_t number = 0;  // from 1
  std::string fault;         // why it cannot be read, and then `text` need not be UTF-8; empty: all is well
  std::size_t column = 0;    // where bytes are no text, in characters from 1; 0: the fault is another one
};

class Lines {
 public:
  // `encoding` counts unless a byte-order mark names one; null: UTF-8. A line of more than `line_bytes_max` is a fault,
  // and only its start is kept.
  explicit Lines(std::size_t line_bytes_max, const Encoding* encoding = nullptr)
      : line_bytes_max_(line_bytes_max), named_(encoding != nullptr ? encoding->name() : "") {}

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

  bool is_utf16() const { return encoding_ && encoding_->unit_bytes() == 2; }
  bool has_mark() const { return has_mark_; }

 private:
  void choose_encoding();
  void decode_raw();
  void check(Line& line) const;

  std::size_t line_bytes_max_;
  std::string named_;
  std::unique_ptr<Encoding> encoding_;  // null: UTF-8, or not chosen yet
  std::string raw_;                     // the beginning of a byte-order mark or of a character
  std::string buffer_;                  // [begin_, size) is not yet given out
  std::size_t begin_ = 0, searched_ = 0;
  std::uint64_t number_ = 0;
  bool is_chosen_ = false, has_mark_ = false, ended_ = false, after_cr_ = false;
};

// All of a small file as UTF-8 with "\n" as line ends. Code::invalid: "NAME:LINE:COLUMN: why".
Result<std::string> read_whole(std::string_view bytes, const std::string& name);

}  // namespace edgelog::text
