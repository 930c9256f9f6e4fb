#pragma once
// What the server says about a table.
#include <optional>
#include <string>
#include <vector>

#include "connect/adapters/mysql/connection.h"
#include "connect/adapters/mysql/types.h"

namespace edgelog::connect::mysql {

struct UniqueIndex {
  std::string name;
  std::vector<std::string> columns = {};
  bool is_plain = true;  // a tree of whole values, not of their beginnings or hashes
};

struct TableKind {
  std::string engine;  // empty for a view
  std::string comment;
};

struct TableVersion {
  std::string definition;  // CREATE TABLE, without the next AUTO_INCREMENT
  std::string triggers;    // those that this user may see
  std::string text() const { return definition + triggers; }
};

struct TableFacts {
  TableVersion version;
  std::vector<Definition> columns;
  std::vector<UniqueIndex> indexes;

  // The server ignores the case of a column's name. Returns nullptr if there is none.
  const Definition* column(std::string_view name) const;
};

// Returns nothing if the table does not exist.
Result<std::optional<TableKind>> read_kind(Connection& database, const std::string& table);
// Code::invalid, with the remedy, unless a rollback takes the table's rows back.
Status check_transactions(const std::string& table, const TableKind& kind);
// SQL after which nobody can alter the table until the transaction ends.
std::string hold_definition_sql(const std::string& table);
Result<TableVersion> read_version(Connection& database, const std::string& table);
Result<TableFacts> read_facts(Connection& database, const std::string& table);
// A view needs the right SHOW VIEW for its version, so this leaves that out.
Result<TableFacts> read_view_facts(Connection& database, const std::string& view);
// As read_facts(), but without the version for a user who has rights on single columns only.
Result<TableFacts> read_readable_facts(Connection& database, const std::string& table);

}  // namespace edgelog::connect::mysql
