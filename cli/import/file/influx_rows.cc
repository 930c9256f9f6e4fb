// InfluxDB's annotated CSV and its line protocol. Both name a series by its measurement and its tags in the order of
// their names, so that the two exports of one database give the same devices.
#include <fmt/core.h>

#include <algorithm>

#include "cli/import/file/rows.h"
#include "common/csv/cells.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops::importing {
namespace {

// Each table has its own annotations and header, and a query's error is a table too.
class AnnotatedRows final : public LineRows {
 public:
  AnnotatedRows(const std::string& path, csv::LineReader reader) : LineRows(path, std::move(reader)) {
    shape_ = {"InfluxDB's annotated CSV", false, true};
  }

  Result<bool> next() override {
    while (true) {
      if (auto got = split_next(); !got || !*got) return got;
      if (row_.blank()) continue;
      if (row_.at[0].starts_with('#'))
        take_annotation();
      else if (names_.empty() || (row_.at.size() > 2 && row_.at[1] == "result" && row_.at[2] == "table"))
        take_header();
      else
        return take_row();
    }
  }

 private:
  static constexpr csv::Dialect dialect{',', true};

  Result<bool> split_next() {
    std::string_view line;
    if (auto got = next_line(line); !got || !*got) return got;
    whole_ = line;
    for (bool open = csv::quote_is_open(line, dialect); open; open = csv::quote_is_open(line, dialect, true)) {
      const auto more = TAKE(next_line(line));
      if (!more || whole_.size() > csv::line_bytes_max)
        return Error{Code::corrupt, place() + ": a quote is not closed"};
      whole_.append(1, '\n').append(line);
    }
    csv::split(whole_, dialect, row_);
    return true;
  }

  void take_annotation() {
    const std::string_view kind = row_.at[0];
    if (kind != "#datatype" && kind != "#group" && kind != "#default") return;
    if (!names_.empty()) names_ = types_ = groups_ = defaults_ = {};
    (kind == "#datatype" ? types_ : kind == "#group" ? groups_ : defaults_).assign(row_.at.begin(), row_.at.end());
  }

  void take_header() {
    names_.assign(row_.at.begin(), row_.at.end());
    for (auto* annotation : {&types_, &groups_, &defaults_}) annotation->resize(names_.size());
    const bool is_pivoted = std::ranges::count(names_, "_value") == 0;
    kept_.clear();
    tags_.clear();
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const std::string& name = names_[i];
      if (name.empty() || name == "result" || name == "table" || name == "_start" || name == "_stop") continue;
      kept_.push_back(i);
      const bool may_be_tag = !is_pivoted && (types_[i].empty() || types_[i] == "string");
      if (name != "_measurement" && (name.starts_with('_') || (groups_[i] != "true" && !may_be_tag))) continue;
      tags_.push_back(i);
      types_[i] = "string";
    }
    std::ranges::sort(tags_, {}, [this](std::size_t i) { return std::pair(names_[i] != "_measurement", names_[i]); });
  }

  Result<bool> take_row() {
    if (row_.at.size() != names_.size())
      return refuse(fmt::format("{} cells, expected {}", row_.at.size(), names_.size()));
    if (names_.size() == 3 && names_[1] == "error")
      return Error{Code::corrupt, fmt::format("{}: InfluxDB ended this export with an error: {}", place(), row_.at[1])};
    cells_.clear();
    for (const std::size_t i : kept_) {
      if (row_.at[i].empty()) row_.at[i] = defaults_[i];
      cells_.push_back({names_[i], row_.at[i], types_[i] == "string" ? Cell::Type::text : Cell::Type::untold});
    }
    series_.clear();
    for (const std::size_t i : tags_)
      if (!row_.at[i].empty()) series_.append(series_.empty() ? "" : "/").append(row_.at[i]);
    if (!series_.empty()) cells_.push_back({series_column, series_, Cell::Type::text});
    return true;
  }

  std::string whole_, series_;
  csv::Cells row_;
  std::vector<std::string> names_, types_, groups_, defaults_;
  std::vector<std::size_t> kept_, tags_;
};

// measurement,tag=value field=1.5,count=3i,note="text" 1556813561098000000
class LineProtocolRows final : public LineRows {
 public:
  LineProtocolRows(const std::string& path, csv::LineReader reader) : LineRows(path, std::move(reader)) {
    shape_ = {"InfluxDB's line protocol", false, true};
  }

  Result<bool> next() override {
    // `influx_inspect export` begins with the statements that create the database.
    for (rest_ = {}; rest_.empty() || rest_.starts_with('#') || rest_.starts_with("CREATE ");) {
      if (auto got = next_line(rest_); !got || !*got) return got;
      rest_ = text::trim(rest_);
    }
    cells_.clear();
    unescaped_.clear();
    unescaped_.reserve(rest_.size());  // The cells are views of it.
    if (!take_series() || !take_fields()) return refuse("expected MEASUREMENT,TAG=VALUE FIELD=VALUE TIME");
    cells_.push_back({"_time", text::trim(rest_)});
    return true;
  }

 private:
  std::string_view take_word(std::string_view ends, std::string_view escaped = ",= ") {
    const std::size_t begin = unescaped_.size();
    for (; !rest_.empty() && ends.find(rest_[0]) == ends.npos; rest_.remove_prefix(1)) {
      if (rest_[0] == '\\' && rest_.size() > 1 && escaped.find(rest_[1]) != escaped.npos) rest_.remove_prefix(1);
      unescaped_ += rest_[0];
    }
    return std::string_view(unescaped_).substr(begin);
  }

  bool take_series() {
    const std::string_view measurement = take_word(", ");
    while (text::skip(rest_, ',')) {
      const std::string_view name = take_word(",= ");
      if (!text::skip(rest_, '=')) return false;
      cells_.push_back({name, take_word(", "), Cell::Type::text});
    }
    std::ranges::sort(cells_, {}, &Cell::name);
    series_ = measurement;
    for (const Cell& tag : cells_) series_.append(1, '/').append(tag.text);
    cells_.push_back({"_measurement", measurement, Cell::Type::text});
    cells_.push_back({series_column, series_, Cell::Type::text});
    rest_ = text::trim(rest_);
    return !measurement.empty();
  }

  bool take_fields() {
    do {
      Cell& cell = cells_.emplace_back(Cell{take_word(",= "), {}, Cell::Type::text});
      if (cell.name.empty() || !text::skip(rest_, '=') || !take_value(cell)) return false;
    } while (text::skip(rest_, ','));
    return rest_.empty() || rest_[0] == ' ';
  }

  bool take_value(Cell& cell) {
    if (text::skip(rest_, '"')) {
      cell.text = take_word("\"", "\"\\");
      return text::skip(rest_, '"');
    }
    cell.text = take_word(", ");
    if (cell.text.ends_with('i') || cell.text.ends_with('u')) cell.text.remove_suffix(1);
    cell.type = text::is_json_number(cell.text) ? Cell::Type::number : Cell::Type::untold;
    if (cell.type == Cell::Type::number || text::to_number<double>(cell.text)) return true;
    const std::string word = text::lower_case(cell.text);
    cell = {cell.name, word.starts_with('t') ? "true" : "false", Cell::Type::json};
    return word == "t" || word == "f" || word == cell.text;
  }

  std::string_view rest_;
  std::string unescaped_, series_;
};

}  // namespace

std::unique_ptr<Rows> annotated_rows(const std::string& path, csv::LineReader reader) {
  return std::make_unique<AnnotatedRows>(path, std::move(reader));
}

std::unique_ptr<Rows> line_protocol_rows(const std::string& path, csv::LineReader reader) {
  return std::make_unique<LineProtocolRows>(path, std::move(reader));
}

}  // namespace edgelog::ops::importing
