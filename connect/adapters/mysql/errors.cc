#include "connect/adapters/mysql/errors.h"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <algorithm>

#include "connect/core/violation.h"

namespace edgelog::connect::mysql {
namespace {

// The library's header has only MariaDB's numbers.
constexpr unsigned mysql_invalid_json = 3140, mysql_json_too_deep = 3157, mysql_check_violated = 3819,
                   mysql_cannot_convert = 3854, mysql_impossible_conversion = 3988, mysql_refused_by_plugin = 3098;

// As in "Data too long for column 'x' at row 1", or "Incorrect string value: '..' for column `db`.`t`.`x` at row 1".
std::vector<std::string> named_column(const std::string& message, const TableFacts& table) {
  for (const Definition& column : table.columns)
    for (const char* form : {"olumn '{}' ", "Field '{}' ", ".`{}` at row"})
      if (message.find(fmt::format(fmt::runtime(form), column.name)) != std::string::npos) return {column.name};
  return {};
}

// "CONSTRAINT `name` failed for ..." or "Check constraint 'name' is violated". MariaDB calls a column's TABLE.COLUMN.
std::vector<std::string> checked_columns(const std::string& message, const TableFacts& table, const Write& write) {
  const std::size_t begin = message.find_first_of("`'") + 1;
  const std::string name = message.substr(begin, std::min(message.find("` failed"), message.rfind('\'')) - begin);
  const std::string of_table = write.table.substr(write.table.find('.') + 1) + '.';
  if (name.starts_with(of_table)) return {name.substr(of_table.size())};
  return words_of_check(name, table.version.definition);
}

bool gives(const Write& write, const std::string& column) {
  for (std::size_t i = 0; i < write.sheet.columns.size() && !write.sheet.rows.empty(); ++i)
    if (write.columns[write.sheet.columns[i]].name == column) return write.sheet.row(0)[i].data != nullptr;
  return false;
}

// "Duplicate entry '1' for key 'PRIMARY'"; MySQL says 'TABLE.PRIMARY'. It also reports a full AUTO_INCREMENT so.
Outcome classify_duplicate(const std::string& message, const TableFacts& table, const Write& write) {
  const std::string_view named = std::string_view(message).substr(0, message.rfind('\''));
  for (const UniqueIndex& index : table.indexes) {
    if (!named.ends_with('\'' + index.name) && !named.ends_with('.' + index.name)) continue;
    const Definition* const column = table.column(index.columns.front());
    if (column != nullptr && column->numbers_itself() && !gives(write, column->name))
      return {WriteStatus::rejected, fmt::format("{}; the column \"{}\" has run out of numbers", message, column->name),
              Blame::table};
    if (column != nullptr && !column->collation.empty())
      return {WriteStatus::rejected, fmt::format("{}; the column \"{}\" compares by the collation {}", message,
                                                 column->name, column->collation)};
  }
  return {WriteStatus::rejected, message};
}

}  // namespace

Outcome classify(const Connection& database, const std::string& message, const TableFacts& table, const Write& write) {
  switch (database.error_number()) {
    case ER_NO_SUCH_TABLE:
    case ER_TABLE_DEF_CHANGED: return {WriteStatus::changed, message};
    case ER_DUP_ENTRY:
    case ER_DUP_ENTRY_WITH_KEY_NAME: return classify_duplicate(message, table, write);
    // The row is too large, or its key has a character that the column's character set lacks.
    case ER_NET_PACKET_TOO_LARGE:
    case ER_TOO_BIG_ROWSIZE:
    case ER_CANT_AGGREGATE_NCOLLATIONS:
    case mysql_cannot_convert:
    case mysql_impossible_conversion:
    case mysql_invalid_json:
    case mysql_json_too_deep: return {WriteStatus::rejected, message};
    // Our own texts are COERCIBLE. A trigger that compares two columns of different collations refuses every record.
    case ER_CANT_AGGREGATE_2COLLATIONS:
    case ER_CANT_AGGREGATE_3COLLATIONS:
      return {WriteStatus::rejected, message,
              message.find("(utf8mb4_bin,COERCIBLE)") != std::string::npos ? Blame::record : Blame::either};
    // The value may be the table's own, such as a default, or the time in a column that is too narrow for any.
    case ER_BAD_NULL_ERROR:
    case ER_NO_DEFAULT_FOR_FIELD:
    case ER_DATA_TOO_LONG:
    case ER_WARN_DATA_OUT_OF_RANGE:
    case WARN_DATA_TRUNCATED:
    case ER_TRUNCATED_WRONG_VALUE:
    case ER_TRUNCATED_WRONG_VALUE_FOR_FIELD:
      return {WriteStatus::rejected, message, Blame::either, "", named_column(message, table)};
    case ER_CONSTRAINT_FAILED:
    case mysql_check_violated:
      return {WriteStatus::rejected, message, Blame::either, "", checked_columns(message, table, write)};
    case ER_NO_PARTITION_FOR_GIVEN_VALUE:
      return {WriteStatus::rejected, message + "; create that partition, or one for MAXVALUE", Blame::table};
    case mysql_refused_by_plugin:
      return {WriteStatus::failed, message + "; Group Replication needs a primary key, such as that of ALTER TABLE " +
                                       quoted_table(write.table) + " ADD edgelog_id bigint AUTO_INCREMENT PRIMARY KEY"};
    default: break;
  }
  // A data exception, a foreign key, or the SIGNAL of a trigger, which may have any number.
  const std::string group = database.sqlstate().substr(0, 2);
  if (group == "22" || group == "23" || group == "45" || database.error_number() == ER_SIGNAL_EXCEPTION)
    return {WriteStatus::rejected, message, Blame::either};
  return {WriteStatus::failed, message};
}

bool is_lock_conflict(unsigned error) {
  return error == ER_LOCK_WAIT_TIMEOUT || error == ER_LOCK_DEADLOCK || error == ER_CHECKREAD;
}

bool exceeds_limit(unsigned error) {
  return error == ER_QUERY_INTERRUPTED || error == ER_STATEMENT_TIMEOUT || error == ER_TRANS_CACHE_FULL ||
         error == ER_LOCK_TABLE_FULL;
}

}  // namespace edgelog::connect::mysql
