#pragma once
// Writes rows of CSV (RFC 4180) that are safe to open in a spreadsheet: no text becomes a formula. Pure.
//
//   csv::Writer out;
//   out.text("device").text("temperature_c").end_row();
//   out.text("=hall").number("-3.5").end_row();   // '=hall,-3.5
//   send(csv::byte_order_mark + out.take());
#include <string>
#include <string_view>
#include <utility>

namespace edgelog::csv {

// Excel reads a file as UTF-8 only if it begins with this.
inline constexpr const char* byte_order_mark = "\xef\xbb\xbf";

class Writer {
 public:
  // With ';' numbers get a decimal comma, as spreadsheets expect where that is the separator.
  explicit Writer(char separator = ',') : separator_(separator) {}

  // Text that could be read as a formula gets an apostrophe in front. So does a part behind a semicolon, tab or line
  // break, where a spreadsheet that expects another separator begins a cell. Other control characters, and bytes that
  // are not UTF-8, are written as \xNN.
  Writer& text(std::string_view value);
  // A JSON number stays a number, also a negative one. Anything else is written as text.
  Writer& number(std::string_view value);
  Writer& empty() { return text(""); }
  // Ends the row with CR LF.
  void end_row();

  // Returns what was written since the last call.
  std::string take() { return std::exchange(out_, {}); }

 private:
  void begin_cell();

  char separator_;
  bool row_begun_ = false;
  std::string out_;
};

}  // namespace edgelog::csv
