// The part of Table that gives its rows as JSON, and takes them back. docs/internals/formats.md has that form.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "common/json/writer.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "streams/sql/api.h"
#include "streams/sql/table.h"

namespace edgelog::streams {
namespace {

// What JSON has no form for is an object with one member: its kind, and its bytes in hexadecimal.
std::string tagged_value(std::string_view kind, std::string_view bytes) {
  return fmt::format(R"({{"{}":"{}"}})", kind, text::hex(bytes));
}

std::string text_value(std::string_view bytes) {
  return text::is_utf8(bytes) ? json::quoted(bytes) : tagged_value("text", bytes);
}

std::string real_value(double real) {
  const std::string digits = fmt::format("{}", real);
  if (!std::isfinite(real)) return tagged_value("real", digits);
  return digits.find_first_of(".e") == std::string::npos ? digits + ".0" : digits;
}

std::string column_value(const sqlite::Statement& row, int column) {
  switch (sqlite3_column_type(row.handle(), column)) {
    case SQLITE_INTEGER: return std::to_string(row.integer(column));
    case SQLITE_FLOAT: return real_value(sqlite3_column_double(row.handle(), column));
    case SQLITE_TEXT: return text_value(row.text(column));
    case SQLITE_BLOB: return tagged_value("blob", as_text(row.blob(column)));
    default: return "null";
  }
}

int bind_tagged_value(sqlite3_stmt* statement, int index, std::string_view object) {
  const std::size_t from = object.find(':') + 2;
  const std::string bytes =
      text::from_hex(object.substr(std::min(from, object.size()), object.size() - from - 2)).value_or("");
  const int size = static_cast<int>(bytes.size());
  if (object.starts_with(R"({"real")")) return sqlite3_bind_double(statement, index, text::number_in<double>(bytes));
  if (object.starts_with(R"({"text")"))
    return sqlite3_bind_text(statement, index, bytes.data(), size, SQLITE_TRANSIENT);
  return sqlite3_bind_blob(statement, index, bytes.data(), size, SQLITE_TRANSIENT);
}

int bind_json_value(sqlite3_stmt* statement, int index, const json::Value& value) {
  if (value.kind == json::Kind::nested) return bind_tagged_value(statement, index, value.raw);
  if (value.kind == json::Kind::string)
    return sqlite3_bind_text(statement, index, value.text.empty() ? "" : value.text.data(),
                             static_cast<int>(value.text.size()), SQLITE_TRANSIENT);
  if (value.kind != json::Kind::number) return sqlite3_bind_null(statement, index);
  if (const auto whole = text::to_number<std::int64_t>(value.text)) return sqlite3_bind_int64(statement, index, *whole);
  return sqlite3_bind_double(statement, index, text::number_in<double>(value.text));
}

std::string column_list(const std::vector<std::string>& columns) {
  std::vector<std::string> names;
  std::ranges::transform(columns, std::back_inserter(names), identifier);
  return fmt::format("{}", fmt::join(names, ", "));
}

Result<RowVersions::Counts> counted_rows(sqlite::Statement& select, const std::vector<std::string>& columns) {
  RowVersions::Counts rows;
  for (auto more = select.step(); !more || *more; more = select.step()) {
    TRY(more);
    std::string row;
    for (int i = 0; const std::string& column : columns) {
      json::append_string(row += i == 0 ? '{' : ',', column);
      row.append(":").append(column_value(select, i++));
    }
    ++rows[row + '}'];
  }
  return rows;
}

}  // namespace

// SQLite does not report the columns that USING or NATURAL compares.
Status Table::find_used_columns(const Compiled& select) {
  const auto all = TAKE(database_.prepare("SELECT * FROM " + identifier(spec_.name)));
  const std::vector<Token> tokens = tokens_of(query_.sql);
  const bool is_natural = std::ranges::any_of(tokens, [](const Token& token) { return token.is("natural"); });
  std::set<std::string> joined;
  for (auto token = tokens.begin(); token != tokens.end(); ++token)
    if (token->is("using"))
      for (auto name = token + 1; name != tokens.end() && !name->is(")"); ++name) joined.insert(name->text);
  used_.clear();
  for (int i = 0; i < sqlite3_column_count(all.handle()); ++i)
    if (std::string name = sqlite3_column_name(all.handle(), i);
        i == 0 || is_natural || select.reads.contains({spec_.name, name}) || joined.contains(text::lower_case(name)))
      used_.push_back(std::move(name));
  if (!used_.empty()) std::sort(used_.begin() + 1, used_.end());  // Moving a column changes no row.
  find_row_ = {};
  return Ok{};
}

// The first comparison of each column can use its index, and the second tells 'a' from 'A' whatever its collation.
Status Table::prepare_row_statements() {
  if (find_row_.handle() != nullptr) return Ok{};
  const std::string table = identifier(spec_.name), columns = column_list(used_), first = identifier(used_.front());
  std::vector<std::string> equal;
  for (const std::string& column : used_)
    equal.push_back(fmt::format("{0} IS ?{1} AND {0} IS ?{1} COLLATE BINARY", identifier(column), equal.size() + 1));
  std::string same = fmt::format("{} = ?1", first);
  if (loaded_.key_column.empty())
    same = fmt::format("_rowid_ = (SELECT _rowid_ FROM {} WHERE {})", table, fmt::join(equal, " AND "));
  remove_row_ = TAKE(database_.prepare(fmt::format("DELETE FROM {} WHERE {}", table, same)));
  add_row_ = TAKE(database_.prepare(
      fmt::format("REPLACE INTO {} ({}) VALUES ({})", table, columns, fmt::join(std::string(used_.size(), '?'), ","))));
  find_row_ =
      TAKE(database_.prepare(fmt::format("SELECT {} FROM {} WHERE {} = CAST(? AS TEXT)", columns, table, first)));
  return Ok{};
}

Result<RowVersions::Counts> Table::rows(std::optional<std::string_view> key) {
  if (!key) {
    auto all = TAKE(database_.prepare(fmt::format("SELECT {} FROM {}", column_list(used_), identifier(spec_.name))));
    return counted_rows(all, used_);
  }
  TRY(located(prepare_row_statements()));
  auto found = counted_rows(find_row_.bind(1, as_bytes(*key)), used_);
  find_row_.reset();
  return found;
}

Status Table::change(std::string_view row, std::int64_t count) {
  TRY(located(prepare_row_statements()));
  std::vector<json::Field> members;
  row_reader_.clear(row.size(), 1);
  TRY(located(row_reader_.read(row, members)));
  sqlite::Statement& statement = count < 0 ? remove_row_ : add_row_;
  for (std::int64_t left = std::abs(count); left > 0; --left) {
    for (int i = 0; i < sqlite3_bind_parameter_count(statement.handle()); ++i) {
      const auto member = std::ranges::find(members, used_[static_cast<std::size_t>(i)], &json::Field::name);
      if (bind_json_value(statement.handle(), i + 1, member == members.end() ? json::Value{} : member->value) !=
          SQLITE_OK)
        return query_.out_of_memory("table " + spec_.name, "use a smaller table");
    }
    TRY(located(statement.run()));
  }
  return Ok{};
}

std::string Table::prefix_of(std::string_view key) const {
  return fmt::format("{{{}:{}", json::quoted(used_.front()), text_value(key));
}

std::vector<std::string> Table::prefixes_within(std::string_view key) const {
  std::vector<std::string> prefixes{prefix_of(key), prefix_of(key)};
  prefixes.back().back() = '/';
  if (text::is_json_number(key))
    for (const char next : {',', '}'})
      prefixes.push_back(fmt::format("{{{}:{}{}", json::quoted(used_.front()), key, next));
  return prefixes;
}

}  // namespace edgelog::streams
