#include "connect/adapters/mysql/bulk.h"

#include <mysql.h>

#include <memory>
#include <utility>

#include "common/text/utf8.h"
#include "connect/adapters/mysql/library.h"

namespace edgelog::connect::mysql {
namespace {

// One column's values, as texts.
struct ColumnArray {
  std::string bytes;  // one after another
  std::vector<decltype(MYSQL_BIND::length_value)> sizes;
  std::vector<char> indicators;

  // False for a value that a statement in text would refuse.
  bool add(const Column& column, bool nullable, const Cell& cell) {
    const std::size_t before = bytes.size();
    if (cell.data != nullptr) append(column.type, cell.text());
    sizes.push_back(bytes.size() - before);
    indicators.push_back(cell.data == nullptr ? STMT_INDICATOR_NULL : STMT_INDICATOR_NONE);
    return cell.data == nullptr ? nullable : text::is_utf8(cell.text());
  }

  void append(Type type, std::string_view value) {
    if (type == Type::timestamp)
      bytes += plain_time(type, value);
    else if (type == Type::boolean && (value == "true" || value == "false"))
      bytes += value == "true" ? '1' : '0';
    else
      bytes += value;
  }

  std::vector<const char*> beginnings() const {
    std::vector<const char*> pointers;
    pointers.reserve(sizes.size());
    const char* next = bytes.data();
    for (const auto size : sizes) pointers.push_back(std::exchange(next, next + size));
    return pointers;
  }
};

bool takes_texts(const Column& column) {
  for (const Type type :
       {Type::boolean, Type::int16, Type::int32, Type::int64, Type::float64, Type::text, Type::timestamp})
    if (column.type == type) return !column.declared.starts_with("bit");
  return false;
}

bool knows_bulk(MYSQL* handle) {
  decltype(MYSQL::server_capabilities) extended = 0;
  return library().mariadb_get_infov(handle, MARIADB_CONNECTION_EXTENDED_SERVER_CAPABILITIES, &extended) == 0 &&
         (extended & (MARIADB_CLIENT_STMT_BULK_OPERATIONS >> 32)) != 0;
}

Status execute(MYSQL* handle, const std::string& sql, std::vector<ColumnArray> arrays) {
  auto rows = static_cast<unsigned>(arrays.front().sizes.size());
  std::vector<std::vector<const char*>> values(arrays.size());
  std::vector<MYSQL_BIND> binds(arrays.size());
  for (std::size_t i = 0; i < arrays.size(); ++i) {
    binds[i].buffer_type = MYSQL_TYPE_STRING;
    values[i] = arrays[i].beginnings();
    binds[i].buffer = static_cast<void*>(values[i].data());
    binds[i].length = arrays[i].sizes.data();
    binds[i].u.indicator = arrays[i].indicators.data();
  }
  const std::unique_ptr<MYSQL_STMT, decltype(&mysql_stmt_close)> statement(library().mysql_stmt_init(handle),
                                                                           library().mysql_stmt_close);
  if (!statement) return Error{Code::io, "database: no memory for a statement"};
  if (library().mysql_stmt_prepare(statement.get(), sql.data(), sql.size()) != 0 ||
      library().mysql_stmt_attr_set(statement.get(), STMT_ATTR_ARRAY_SIZE, &rows) != 0 ||
      library().mysql_stmt_bind_param(statement.get(), binds.data()) != 0 ||
      library().mysql_stmt_execute(statement.get()) != 0)
    return Error{Code::io, std::string("database: ") + library().mysql_stmt_error(statement.get())};
  return Ok{};
}

// Empty if the sheet needs a statement in text.
std::vector<ColumnArray> arrays_of(const TableFacts& table, const Write& write, std::size_t bytes_max) {
  constexpr std::size_t framing_bytes = 10;  // of a value, at most
  const Sheet& sheet = write.sheet;
  if (sheet.uneven || sheet.cells.empty()) return {};
  std::vector<ColumnArray> arrays(sheet.columns.size());
  std::size_t bytes = framing_bytes * sheet.cells.size();
  for (std::size_t i = 0; i < arrays.size(); ++i) {
    const Column& column = write.columns[sheet.columns[i]];
    if (!takes_texts(column)) return {};
    for (std::size_t row = 0; row < sheet.rows.size(); ++row)
      if (!arrays[i].add(column, table.columns[sheet.columns[i]].nullable, sheet.row(row)[i])) return {};
    bytes += arrays[i].bytes.size();
  }
  if (bytes > bytes_max) return {};
  return arrays;
}

}  // namespace

Result<bool> BulkInserter::send(const Write& write, const std::string& insert) {
  if (!database_.is_mariadb()) return false;
  auto arrays = arrays_of(table_, write, database_.statement_bytes_max() / 2);
  TRY(await());
  if (arrays.empty() || !knows_bulk(database_.handle())) return false;
  TRY(database_.await());
  std::string sql = insert + "(?";
  for (std::size_t i = 1; i < arrays.size(); ++i) sql += ",?";
  answer_ = std::async(std::launch::async, execute, database_.handle(), sql + ')', std::move(arrays));
  return true;
}

}  // namespace edgelog::connect::mysql
