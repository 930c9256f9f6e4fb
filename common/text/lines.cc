#include "common/text/lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/utf8.h"

namespace edgelog::text {
namespace {

// It is never valid UTF-8, so the line that has it is a fault.
constexpr std::string_view misfit_byte = "\xff";

bool may_become_mark(std::string_view bytes) {
  return std::ranges::any_of(byte_order_marks, [&](const ByteOrderMark& mark) {
    return mark.bytes.size() > bytes.size() && mark.bytes.starts_with(bytes);
  });
}

// UTF-16 without its mark may be valid UTF-8, with a NUL behind each letter.
bool has_nuls_between_letters(std::string_view line) {
  line = trim(line);
  return line.size() > 3 && line[1] == '\0' && line[2] != '\0' && line[3] == '\0';
}

}  // namespace

void Lines::feed(std::string_view bytes) {
  buffer_.erase(0, begin_);
  searched_ -= begin_;
  begin_ = 0;
  if (is_chosen_ && !encoding_) {
    buffer_.append(bytes);
    return;
  }
  raw_.append(bytes);
  if (is_chosen_ || ended_ || !may_become_mark(raw_)) decode_raw();
}

void Lines::end() {
  ended_ = true;
  feed({});
}

void Lines::choose_encoding() {
  const ByteOrderMark* const mark = mark_of(raw_);
  has_mark_ = mark != nullptr;
  if (mark != nullptr) raw_.erase(0, mark->bytes.size());
  if (auto named = Encoding::named(mark != nullptr ? mark->encoding : named_))
    encoding_ = std::make_unique<Encoding>(std::move(*named));
}

void Lines::decode_raw() {
  if (!std::exchange(is_chosen_, true)) choose_encoding();
  if (encoding_)
    raw_.erase(0, encoding_->decode(raw_, ended_, misfit_byte, buffer_));
  else
    buffer_ = std::exchange(raw_, {});
}

bool Lines::next(Line& line) {
  if (after_cr_ && begin_ < buffer_.size()) {
    after_cr_ = false;
    if (buffer_[begin_] == '\n') searched_ = ++begin_;
  }
  const auto stop = std::find_if(buffer_.begin() + static_cast<std::ptrdiff_t>(searched_), buffer_.end(),
                                 [](char c) { return c == '\n' || c == '\r'; });
  auto at = static_cast<std::size_t>(stop - buffer_.begin());
  if (at == buffer_.size()) {
    // Only as much of a line that is too long is kept as shows that it is.
    if (at - begin_ > line_bytes_max_) buffer_.resize(begin_ + line_bytes_max_ + 1);
    searched_ = at = buffer_.size();
    if (!ended_ || begin_ == buffer_.size()) return false;
  }
  line.text = std::string_view(buffer_).substr(begin_, at - begin_);
  line.number = ++number_;
  line.fault.clear();
  line.column = 0;
  after_cr_ = at < buffer_.size() && buffer_[at] == '\r';
  begin_ = searched_ = std::min(at + 1, buffer_.size());
  check(line);
  return true;
}

void Lines::check(Line& line) const {
  if (line.text.size() > line_bytes_max_) {
    line.text = line.text.substr(0, line_bytes_max_ + 1);
    line.fault = fmt::format("the line is longer than {} bytes", line_bytes_max_);
    return;
  }
  // Files that were joined have a mark in the middle.
  if (line.text.starts_with(utf8_mark)) line.text.remove_prefix(utf8_mark.size());
  std::size_t at = valid_utf8(line.text);
  if (at == line.text.size() && has_nuls_between_letters(line.text)) at = line.text.find('\0');
  if (at == line.text.size()) return;
  line.column = count_characters(line.text.substr(0, at)) + 1;
  const auto byte = static_cast<std::uint8_t>(line.text[at]);
  if (byte == 0)
    line.fault = "the text has a NUL behind each letter, as UTF-16 has, but no byte-order mark";
  else if (encoding_)
    line.fault = fmt::format("the text is not {}", encoding_->name());
  else
    line.fault = fmt::format("byte 0x{:02X} is not UTF-8", byte);
}

Result<std::string> read_whole(std::string_view bytes, const std::string& name) {
  Lines lines(2 * bytes.size());  // UTF-16 may grow as UTF-8
  lines.feed(bytes);
  lines.end();
  std::string all;
  all.reserve(bytes.size());
  for (Line line; lines.next(line);) {
    if (!line.fault.empty())
      return Error{Code::invalid,
                   fmt::format("{}:{}:{}: {}; save the file as UTF-8", name, line.number, line.column, line.fault)};
    all.append(line.text);
    while (all.ends_with('\0')) all.pop_back();  // a file that was longer once, or never written to its end
    all += '\n';
  }
  return all;
}

}  // namespace edgelog::text
