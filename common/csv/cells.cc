#include "common/csv/cells.h"

#include <algorithm>
#include <utility>

#include "common/text/utf8.h"

namespace edgelog::csv {
namespace {

// Reads a row's cells in turn. A quote opens a quoted part only where a cell begins: in 5" pipe it is a letter.
class Scanner {
 public:
  Scanner(std::string_view row, char delimiter, bool open = false) : row_(row), delimiter_(delimiter), open_(open) {}

  bool more() const { return at_ <= row_.size(); }
  // True if the cell's quote is still open where the row ends.
  bool next(std::string* to) {
    if (!open_) {
      const std::size_t at = delimiter_ == ' ' ? at_ : std::min(row_.find_first_not_of(' ', at_), row_.size());
      open_ = at < row_.size() && row_[at] == '"';
      if (open_) at_ = at + 1;
    }
    if (std::exchange(open_, false) && !quoted(to)) return true;
    const std::size_t end = std::min(row_.find(delimiter_, at_), row_.size());
    if (to != nullptr) to->append(row_.substr(at_, end - at_));
    at_ = end + 1;
    return false;
  }

 private:
  bool quoted(std::string* to) {
    while (true) {
      const std::size_t quote = row_.find('"', at_);
      if (to != nullptr) to->append(row_.substr(at_, quote == std::string_view::npos ? quote : quote - at_));
      if (quote == std::string_view::npos) {
        at_ = row_.size() + 1;
        return false;
      }
      at_ = quote + 1;
      if (at_ >= row_.size() || row_[at_] != '"') return true;
      if (to != nullptr) *to += '"';
      ++at_;
    }
  }

  std::string_view row_;
  char delimiter_;
  bool open_;  // the next cell's quote was opened before
  std::size_t at_ = 0;
};

// Most cells begin and end with a visible character of ASCII.
std::string_view trimmed(std::string_view cell) {
  const auto is_visible = [](unsigned char c) { return c > ' ' && c < 0x7f; };
  return !cell.empty() && is_visible(cell.front()) && is_visible(cell.back()) ? cell : text::trim(cell);
}

}  // namespace

bool Cells::blank() const {
  return std::all_of(at.begin(), at.end(), [](std::string_view cell) { return cell.empty(); });
}

bool quote_is_open(std::string_view line, Dialect dialect, bool open) {
  if (!dialect.quotes || line.find('"') == std::string_view::npos) return open;
  for (Scanner scanner(line, dialect.delimiter, open); scanner.more();) open = scanner.next(nullptr);
  return open;
}

void split(std::string_view row, Dialect dialect, Cells& cells) {
  cells.at.clear();
  if (dialect.quotes && row.find('"') != std::string_view::npos) {
    cells.unquoted.clear();
    cells.unquoted.reserve(row.size());  // views into it stay good
    for (Scanner scanner(row, dialect.delimiter); scanner.more();) {
      const std::size_t begin = cells.unquoted.size();
      scanner.next(&cells.unquoted);
      cells.at.push_back(trimmed(std::string_view(cells.unquoted).substr(begin)));
    }
    return;
  }
  for (std::size_t at = 0; at <= row.size();) {
    const std::size_t end = std::min(row.find(dialect.delimiter, at), row.size());
    cells.at.push_back(trimmed(row.substr(at, end - at)));
    at = end + 1;
  }
}

}  // namespace edgelog::csv
