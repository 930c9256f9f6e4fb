#include "connect/adapters/mysql/table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <mysqld_error.h>

#include <algorithm>

#include "common/json/reader.h"
#include "common/json/writer.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/core/key_format.h"

namespace edgelog::connect::mysql {
namespace {

enum class Form : unsigned char { string, number, single, local_time, utc_time, bytes, json };

Form form_of(const Definition& column) {
  const std::string_view name = column.type_name();
  const auto is = [&](std::initializer_list<std::string_view> names) { return std::ranges::count(names, name) > 0; };
  if (column.is_json()) return Form::json;
  if (is({"tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "double", "bit", "year"}))
    return Form::number;
  if (is({"float"})) return Form::single;
  if (is({"datetime"})) return Form::local_time;
  if (is({"timestamp"})) return Form::utc_time;
  return !column.collation.empty() || is({"date", "time", "uuid", "inet4", "inet6"}) ? Form::string : Form::bytes;
}

// The server prints only six digits of a FLOAT, and the bytes of a BIT.
std::string selected(const Definition& column) {
  const std::string name = quoted_name(column.name);
  if (column.type_name() == "float") return name + " + 0e0";
  return column.type_name() == "bit" ? name + " + 0" : selected_in_utc(column);
}

// SQL that is true if the server would send a ? for a byte that means nothing in its column's character set.
std::string loses_characters_sql(const std::vector<Definition>& columns) {
  std::string sql = "0";
  for (const Definition& column : columns)
    if (const std::string_view set = column.character_set();
        !set.empty() && !set.starts_with("utf8") && set != "latin1")
      sql += fmt::format(" OR CAST(CONVERT(CONVERT({0} USING utf8mb4) USING {1}) AS BINARY) <> CAST({0} AS BINARY)",
                         quoted_name(column.name), set);
  return sql;
}

// A value as it stands in a key, and but for quotes in JSON.
std::string spelled(Form form, std::string_view value) {
  switch (form) {
    case Form::number:  // ZEROFILL adds zeros that JSON forbids.
      while (value.size() > 1 && value[0] == '0' && text::is_digit(value[1])) value.remove_prefix(1);
      return std::string(value);
    case Form::single: return fmt::format("{}", static_cast<float>(number_in<double>(value)));
    case Form::bytes: return "\\x" + text::hex(value);
    case Form::local_time:
    case Form::utc_time: {
      std::string time(value);
      if (value.starts_with("0000-00-00")) return time;
      std::ranges::replace(time, ' ', 'T');
      return form == Form::utc_time ? time + "+00:00" : time;
    }
    default: return std::string(value);
  }
}

// Makes records of the rows that select_sql() asks for.
class RecordMaker {
 public:
  RecordMaker(const TableFacts& table, std::vector<KeyPart> key) : table_(table), key_(std::move(key)) {
    for (const Definition& column : table.columns) forms_.push_back(form_of(column));
    for (const KeyPart& part : key_)
      key_columns_.push_back(part.is_column ? static_cast<std::size_t>(table.column(part.text) - table.columns.data())
                                            : 0);
  }

  std::string select_sql() const {
    std::vector<std::string> parts;
    parts.reserve(table_.columns.size());
    for (const Definition& column : table_.columns) parts.push_back(selected(column));
    return fmt::format("{}, {}", fmt::join(parts, ", "), loses_characters_sql(table_.columns));
  }

  Status pass(std::span<const Text> values, const TableReader::Row& row) {
    const auto key = key_of_row(values);
    std::size_t bytes = 0;
    for (const Text& value : values) bytes += value.value_or("").size();
    if (bytes > row_bytes_max) return row({key ? Text(*key) : std::nullopt, "", large_row_problem});
    problem_ = values.back() == "1" ? "the row has bytes that are no characters of their column's character set" : "";
    std::string object = "{";
    for (std::size_t i = 0; i < forms_.size(); ++i) {
      if (table_.columns[i].extra.find("invisible") != std::string::npos) continue;
      if (object.size() > 1) object += ',';
      json::append_string(object, table_.columns[i].name);
      object += ':';
      append_json(object, i, values[i]);
    }
    object += '}';
    return row({key ? Text(*key) : std::nullopt, object, problem_});
  }

 private:
  // MariaDB takes some texts for JSON that nobody else does, such as "1.".
  bool is_one_json_value(std::string_view value) {
    const std::string list = fmt::format("[{}]", value);
    std::vector<json::Value> found;
    reader_.clear(list.size(), 1);
    return reader_.read_array(list, found) && found.size() == 1;
  }

  void append_json(std::string& object, std::size_t column, const Text& value) {
    const Form form = forms_[column];
    if (!value) {
      object += "null";
    } else if (form == Form::number || form == Form::single || (form == Form::json && is_one_json_value(*value))) {
      object += spelled(form, *value);
    } else {
      if (form != Form::bytes && !text::is_utf8(*value))
        problem_ = fmt::format("the column \"{}\" has text that is not UTF-8", table_.columns[column].name);
      json::append_string(object, spelled(form, *value));
    }
  }

  std::optional<std::string> key_of_row(std::span<const Text> values) const {
    std::string key;
    for (std::size_t i = 0; i < key_.size(); ++i) {
      const Text& value = values[key_columns_[i]];
      if (key_[i].is_column && !value) return std::nullopt;
      key += key_[i].is_column ? spelled(forms_[key_columns_[i]], value.value_or("")) : key_[i].text;
    }
    return key;
  }

  const TableFacts& table_;
  std::vector<KeyPart> key_;
  std::vector<std::size_t> key_columns_;  // for each part
  std::vector<Form> forms_;               // for each column
  std::string problem_;
  json::Reader reader_;
};

Result<std::vector<KeyPart>> key_parts(const std::string& table, const TableFacts& facts, const std::string& format) {
  const auto primary = std::ranges::find(facts.indexes, "PRIMARY", &UniqueIndex::name);
  if (format.empty() && primary == facts.indexes.end()) return lacks_primary_key(table);
  auto parts = format.empty() ? key_of(primary->columns) : parse_key(format);
  if (!parts) return parts;
  for (const auto& [is_column, name] : *parts)
    if (is_column && facts.column(name) == nullptr)
      return Error{Code::invalid, fmt::format("key: {} has no column \"{}\"", table, name)};
  return parts;
}

}  // namespace

Status Table::read_in_transaction(const Row& row) {
  if (const Status held = database_.run("START TRANSACTION READ ONLY; " + hold_definition_sql(table_)); !held)
    return Error{database_.error_number() == ER_NO_SUCH_TABLE ? Code::invalid : Code::io, held.error().what};
  const auto kind = TAKE(read_kind(database_, table_));
  const std::string engine = kind.value_or(TableKind{}).engine;
  auto facts = TAKE(engine.empty() ? read_view_facts(database_, table_) : read_readable_facts(database_, table_));
  if (std::ranges::any_of(facts.columns, &Definition::readable))
    std::erase_if(facts.columns, [](const Definition& column) { return !column.readable; });
  auto key = TAKE(key_parts(table_, facts, key_));
  RecordMaker records(facts, std::move(key));
  // In other engines a reader blocks the owner's writes, and the log may be slow. So the server first copies the rows.
  return database_.stream(fmt::format("SELECT {}{} FROM {}; COMMIT", engine == "InnoDB" ? "" : "SQL_BUFFER_RESULT ",
                                      records.select_sql(), quoted_table(table_)),
                          [&](std::span<const Text> values) { return records.pass(values, row); });
}

Status Table::read(const Row& row) {
  if (!database_.is_alive()) TRY(database_.connect());
  Status status = read_in_transaction(row);
  if (!status) database_.disconnect();
  return status;
}

}  // namespace edgelog::connect::mysql
