#include "common/csv/table_file.h"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "common/csv/advice.h"
#include "common/csv/blank_tail.h"
#include "common/text/utf8.h"

namespace edgelog::csv {
namespace {

bool is_ascii(std::string_view text) {
  std::uint64_t bits = 0;
  for (std::uint64_t eight = 0; text.size() >= sizeof eight; text.remove_prefix(sizeof eight)) {
    std::memcpy(&eight, text.data(), sizeof eight);
    bits |= eight;
  }
  for (const char byte : text) bits |= static_cast<unsigned char>(byte);
  return (bits & 0x8080808080808080U) == 0;
}

// macOS may write an accent, a kana's voicing or a Hangul vowel as a character of its own. Such a key would look like a
// device's, and not equal it. Other lines stay as they are, since NFC also replaces some characters of Japanese names.
void compose_accents(text::Line& line, std::string& storage) {
  constexpr std::string_view marks[] = {"\xcc", "\xe3\x82\x99", "\xe3\x82\x9a", "\xe1\x85"};
  const auto is_there = [&](std::string_view mark) { return line.text.find(mark) != std::string_view::npos; };
  if (!line.fault.empty() || is_ascii(line.text) || std::ranges::none_of(marks, is_there)) return;
  utf8proc_uint8_t* normal = nullptr;
  const auto size = utf8proc_map(reinterpret_cast<const utf8proc_uint8_t*>(line.text.data()), std::ssize(line.text),
                                 &normal, UTF8PROC_COMPOSE);
  const std::unique_ptr<utf8proc_uint8_t, void (*)(void*)> owner(normal, std::free);
  if (size >= 0) line.text = storage.assign(reinterpret_cast<const char*>(normal), static_cast<std::size_t>(size));
}

}  // namespace

TableFile::TableFile(Source source, LineReader reader) : source_(std::move(source)), reader_(std::move(reader)) {}

Result<TableFile> TableFile::open(Source source, const Form& form, text::Encoding* encoding) {
  const auto by_form = [&form](auto lines, bool spreadsheet) { return find_layout(lines, form, spreadsheet); };
  return open_with(std::move(source), by_form, encoding);
}

Result<TableFile> TableFile::open_with(Source source, const Finder& finder, text::Encoding* encoding) {
  auto reader = TAKE(source.data ? LineReader::over(source.data, encoding) : LineReader::open(source.name, encoding));
  TableFile file(std::move(source), std::move(reader));
  TRY(file.find_table(finder));
  return file;
}

Error TableFile::refuse(std::size_t line, const std::string& why) const {
  return {Code::invalid, line > 0 ? fmt::format("{}:{}: {}", source_.name, line, why) : source_.name + ": " + why};
}

std::string TableFile::place() const { return fmt::format("{}:{}", source_.name, row_line_); }

Status TableFile::find_table(const Finder& finder) {
  std::vector<std::string> lines;
  for (std::size_t bytes = 0; lines.size() < sample_lines && bytes < sample_bytes; bytes += row_->line.text.size()) {
    const auto got = TAKE(reader_.next(row_->line));
    if (!got) break;
    compose_accents(row_->line, row_->sampled.text);
    const text::Line& line = row_->line;
    sample_.push_back({std::string(line.text), line.fault, line.number, line.column});
    lines.emplace_back(line.text);
  }
  Layout layout = finder(lines, reader_.is_utf16());
  const auto fault = std::find_if(sample_.begin(), sample_.end(), [](const Sampled& s) { return !s.fault.empty(); });
  const auto above = static_cast<std::ptrdiff_t>(layout.problem.empty() ? layout.first_row : lines.size());
  // A header that cannot be read is why there is none.
  if (fault != sample_.end() && fault - sample_.begin() < above) {
    sample_.erase(sample_.begin(), fault);
    std::string_view ignored;
    return next_line(ignored).error();
  }
  if (!layout.problem.empty()) return refuse(layout.problem_line, layout.problem);
  first_line_ = layout.first_row + 1;
  sample_.erase(sample_.begin(), sample_.begin() + above);
  dialect_ = layout.dialect;
  short_rows_ = layout.short_rows;
  columns_ = std::move(layout.columns);
  return Ok{};
}

Result<bool> TableFile::next_line(std::string_view& line) {
  text::Line& read = row_->line;
  if (!sample_.empty()) {
    row_->sampled = std::move(sample_.front());
    sample_.pop_front();
    read.text = row_->sampled.text;
    read.fault = std::move(row_->sampled.fault);
    read.number = row_->sampled.number;
    read.column = row_->sampled.column;
  } else {
    const auto got = reader_.next(read);
    if (!got || !*got) return got;
    compose_accents(read, row_->sampled.text);
  }
  line_ = read.number;
  line = read.text;
  if (read.fault.empty()) return true;
  if (read.column == 0) return refuse(read.number, read.fault);
  return Error{Code::invalid, fmt::format("{}:{}:{}: {}; save the file as UTF-8{}", source_.name, read.number,
                                          read.column, read.fault, encoding_advice)};
}

Result<bool> TableFile::next_row(std::string_view& row) {
  const auto got = next_line(row);
  row_line_ = line_;
  bool open = got && *got && quote_is_open(row, dialect_);
  if (!open) return got;
  std::string& whole = row_->whole;
  whole = row;
  while (open) {
    std::string_view line;
    const auto more = TAKE(next_line(line));
    if (!more || whole.size() > line_bytes_max) return Error{Code::corrupt, place() + ": a quote that is not closed"};
    whole.resize(text::trim_end(whole).size());
    whole.append(1, '\n').append(line);
    open = quote_is_open(line, dialect_, open);
  }
  row = whole;
  return true;
}

Result<bool> TableFile::next() {
  std::string_view row;
  while (true) {
    const auto got = next_row(row);
    if (!got || !*got) return got;
    Cells& cells = row_->cells;
    split(row, dialect_, cells);
    const bool header = cells.at.front() == columns_.front() &&
                        std::equal(cells.at.begin(), cells.at.end(), columns_.begin(), columns_.end());
    if (cells.blank() || header) continue;
    cells.at.resize(cells.at.size() - blank_tail(cells.at, columns_.size()));
    TRY(fill_short_row());
    if (const auto status = check_row(row); !status) return status.error();
    return true;
  }
}

// A download or a copy that broke off leaves a short row too, whose last cell may have lost digits.
Status TableFile::fill_short_row() {
  auto& cells = row_->cells.at;
  was_short_ = short_rows_ && cells.size() < columns_.size();
  if (!was_short_) return Ok{};
  if (line_ == reader_.unended_line())
    return refuse(row_line_,
                  fmt::format("the file ends within this row, after {} of {} cells, so it may be cut off; if "
                              "the row is whole, add a line end",
                              cells.size(), columns_.size()));
  cells.resize(columns_.size());
  return Ok{};
}

Status TableFile::check_row(std::string_view row) const {
  const auto& cells = row_->cells.at;
  if (cells.size() != columns_.size())
    return refuse(row_line_, fmt::format("{} cells, expected {}{}", cells.size(), columns_.size(), bad_rows_advice));
  if (row.find('\0') == std::string_view::npos) return Ok{};
  for (std::size_t i = 0; i < cells.size(); ++i)
    if (cells[i].find('\0') != std::string_view::npos)
      return refuse(row_line_, fmt::format("column \"{}\" has a NUL in its text", columns_[i]));
  return Ok{};
}

}  // namespace edgelog::csv
