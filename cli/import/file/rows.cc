#include "cli/import/file/rows.h"

#include <fmt/core.h>

#include "common/csv/advice.h"
#include "common/csv/layout.h"
#include "common/json/reader.h"
#include "common/text/utf8.h"

namespace edgelog::ops::importing {
namespace {

// One object on each line, where a broken line spoils no other, or else objects in any layout, also in arrays.
class JsonRows final : public LineRows {
 public:
  JsonRows(const std::string& path, csv::LineReader reader) : LineRows(path, std::move(reader)) {
    shape_ = {"JSON", false, true};
  }

  Result<bool> next() override {
    while (true) {
      rest_.remove_prefix(std::min(rest_.find_first_not_of("[], \t"), rest_.size()));
      if (!rest_.empty()) break;
      if (auto got = next_line(rest_); !got || !*got) return got;
      rest_ = text::trim(rest_);
      if (!is_free_ && !rest_.empty()) is_free_ = rest_.starts_with('[') || rest_ == "{";
    }
    std::string_view line;
    if (*is_free_ && rest_.starts_with('{')) {
      TRY(take_object());
      line = object_;
    } else {
      line = std::exchange(rest_, {});
      if (line.ends_with(',')) line.remove_suffix(1);
    }
    fields_.clear();
    json_.clear(line.size(), 1);
    if (const Status read = json_.read(line, fields_); !read)
      return refuse(fmt::format("expected a JSON object: {}", read.error().what));
    cells_.clear();
    for (const auto& [name, value] : fields_) {
      const Cell::Type type = value.kind == json::Kind::string   ? Cell::Type::text
                              : value.kind == json::Kind::number ? Cell::Type::number
                                                                 : Cell::Type::json;
      cells_.push_back({name, value.kind == json::Kind::null ? "" : value.text, type});
    }
    return true;
  }

 private:
  Status take_object() {
    object_.clear();
    bool is_quoted = false, is_escaped = false;
    for (int depth = 0; depth > 0 || object_.empty(); rest_.remove_prefix(1)) {
      while (rest_.empty()) {
        const auto got = next_line(rest_);
        if (!got) return Error{Code::corrupt, got.error().what};
        if (!*got || object_.size() > csv::line_bytes_max)
          return Error{Code::corrupt, place() + ": an object is not closed, or has more than 1 MiB"};
        object_ += '\n';
      }
      const char c = rest_[0];
      object_ += c;
      if (c == '"' && !is_escaped) is_quoted = !is_quoted;
      is_escaped = c == '\\' && !is_escaped;
      if (!is_quoted) depth += (c == '{') - (c == '}');
    }
    return Ok{};
  }

  std::optional<bool> is_free_;  // of layout; the first line tells
  std::string_view rest_;
  std::string object_;
  json::Reader json_;
  std::vector<json::Field> fields_;
};

bool is_line_protocol(std::string_view line) {
  const auto rows = line_protocol_rows("", csv::LineReader::over(std::make_shared<const std::string>(line)));
  const auto got = rows->next();
  return got && *got;
}

Result<std::string> find_format(const std::string& path, text::Encoding* encoding) {
  auto reader = TAKE(csv::LineReader::open(path, encoding));
  text::Line read;
  for (std::size_t others = 0; read.number < csv::sample_lines && others < 3;) {
    const auto got = TAKE(reader.next(read));
    if (!got) break;
    const std::string_view line = text::trim(read.text);
    if (line.starts_with("#datatype,") || line.starts_with(",result,table,")) return std::string("influx-csv");
    if (line.empty() || line.starts_with('#')) continue;
    if (line == "[" || line == "{" || line.starts_with("[{") || line.starts_with("[[") || line.starts_with("[ {") ||
        (line.starts_with('{') && line.find("\":") != line.npos))
      return std::string("json");
    if (is_line_protocol(line)) return std::string("line-protocol");
    ++others;
  }
  return std::string("csv");
}

}  // namespace

std::string LineRows::place() const { return fmt::format("{}:{}", path_, line_.number); }

Error LineRows::refuse(std::string_view why) const { return {Code::invalid, fmt::format("{}: {}", place(), why)}; }

Result<bool> LineRows::next_line(std::string_view& line) {
  if (auto got = reader_.next(line_); !got || !*got) return got;
  if (line_.fault.empty()) {
    line = line_.text;
    return true;
  }
  if (line_.column == 0) return refuse(line_.fault);
  return refuse(fmt::format("{}; save the file as UTF-8{}", line_.fault, csv::encoding_advice));
}

Result<std::unique_ptr<Rows>> open_rows(const FileOptions& options, text::Encoding* encoding) {
  const auto format = TAKE(options.format.empty() ? find_format(options.path, encoding) : options.format);
  if (format == "csv") return open_table(options, encoding);
  auto reader = TAKE(csv::LineReader::open(options.path, encoding));
  if (format == "influx-csv") return annotated_rows(options.path, std::move(reader));
  if (format == "line-protocol") return line_protocol_rows(options.path, std::move(reader));
  if (format == "json") return std::unique_ptr<Rows>(std::make_unique<JsonRows>(options.path, std::move(reader)));
  return Error{Code::invalid,
               fmt::format(R"(--format: expected csv, influx-csv, line-protocol or json, got "{}")", format)};
}

}  // namespace edgelog::ops::importing
