#include "streams/ask/printer.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "common/json/writer.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/printable.h"
#include "common/text/utf8.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t waiting_rows_max = 1'000, out_bytes_max = 64 << 10;

// A result writes 21.0 for programs that infer types; people and spreadsheets expect 21.
std::string_view plain_number(std::string_view raw) {
  return raw.substr(0, raw.size() - (raw.ends_with(".0") ? 2 : 0));
}

}  // namespace

Printer::Printer(AnswerFormat format, std::vector<std::string> columns, std::set<std::string> times,
                 std::optional<Zone> zone)
    : format_(format),
      columns_(std::move(columns)),
      times_(std::move(times)),
      zone_(std::move(zone)),
      csv_(format == AnswerFormat::csv_with_semicolons ? ';' : ','),
      widths_(columns_.size()) {
  if (format_ == AnswerFormat::table) {
    auto& header = waiting_.emplace_back();
    for (const std::string& column : columns_) header.push_back(text::printable(column));
  } else if (format_ != AnswerFormat::json && format_ != AnswerFormat::none) {
    for (const std::string& column : columns_) csv_.text(column);
    csv_.end_row();
    out_ = csv::byte_order_mark + csv_.take();
  }
}

Status Printer::read_cells(const Output& result) {
  const auto members = TAKE(decoder_.members(result.value));
  cells_.clear();
  for (const std::string& column : columns_) {
    const auto member = std::ranges::find(*members, column, &json::Field::name);
    if (member != members->end())
      cells_.push_back(member->value);
    else if (result.key.empty())
      cells_.push_back({json::Kind::null, "null", "null"});
    else
      cells_.push_back({json::Kind::string, result.key, quoted_key_ = json::quoted(result.key)});
  }
  return Ok{};
}

void Printer::add_json_row() {
  std::string line = "{";
  for (std::size_t i = 0; i < columns_.size(); ++i)
    line.append(i == 0 ? "" : ",").append(json::quoted(columns_[i])).append(":").append(cells_[i].raw);
  out_ += text::printable_json(line) + "}\n";
}

void Printer::add_csv_row() {
  for (const json::Value& cell : cells_) {
    if (cell.kind == json::Kind::number)
      csv_.number(plain_number(cell.raw));
    else
      csv_.text(cell.kind == json::Kind::null ? "" : cell.text);
  }
  csv_.end_row();
  out_ += csv_.take();
}

std::string Printer::table_cell(const std::string& column, const json::Value& value) const {
  constexpr Millis year_10000 = 253'402'300'800'000;
  if (value.kind == json::Kind::null || value.text.empty()) return "-";
  if (value.kind != json::Kind::number) return text::printable(value.text);
  const Millis time = text::to_number<Millis>(value.raw).value_or(-1);
  if (!times_.contains(column) || time < 0 || time >= year_10000) return std::string(plain_number(value.raw));
  std::string shown = text::format_iso8601(WallMillis{zone_ ? zone_->to_local(time) : time});
  if (time % 1'000 == 0) shown.erase(shown.size() - 5, 4);
  if (zone_) shown.pop_back();
  return shown;
}

// Columns are aligned on a terminal, and separated by tabs elsewhere, as in the other tables of `edgelog`.
void Printer::add_waiting_rows() {
  const bool aligned = ::isatty(STDOUT_FILENO) != 0;
  for (const auto& row : waiting_)
    for (std::size_t i = 0; i < row.size(); ++i) widths_[i] = std::max(widths_[i], text::count_characters(row[i]));
  for (const auto& row : waiting_) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i)
      out_ += row[i] + (aligned ? std::string(widths_[i] + 2 - text::count_characters(row[i]), ' ') : "\t");
    out_ += row.back() + '\n';
  }
  waiting_.clear();
}

Status Printer::write_out() {
  const bool written = std::fwrite(out_.data(), 1, out_.size(), stdout) == out_.size() && std::fflush(stdout) == 0;
  out_.clear();
  if (written) return Ok{};
  return Error{Code::io, "could not write all rows to standard output"};
}

Status Printer::print(const Output& result) {
  TRY(read_cells(result));
  ++rows_;
  if (format_ == AnswerFormat::none) return Ok{};
  if (format_ == AnswerFormat::json) {
    add_json_row();
  } else if (format_ != AnswerFormat::table) {
    add_csv_row();
  } else {
    auto& row = waiting_.emplace_back();
    for (std::size_t i = 0; i < columns_.size(); ++i) row.push_back(table_cell(columns_[i], cells_[i]));
    if (waiting_.size() >= waiting_rows_max) add_waiting_rows();
  }
  return out_.size() >= out_bytes_max ? write_out() : Ok{};
}

Status Printer::finish() {
  add_waiting_rows();
  return write_out();
}

}  // namespace edgelog::streams
