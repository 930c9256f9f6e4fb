#pragma once
// The tables and columns that a sink makes. The server commits each such statement at once, and cannot take it back.
#include <optional>
#include <string>
#include <vector>

#include "connect/adapters/mysql/catalog.h"
#include "connect/port/table_store.h"

namespace edgelog::connect::mysql {

// Tells apart texts that differ in case, accents or trailing spaces. utf8mb4_bin would ignore the spaces.
std::string exact_collation(const Connection& database);

std::vector<Definition> new_table_columns(const Connection& database, const StoreSettings& settings, NewTable shape);
Definition new_column(const Connection& database, const Column& column);

Status create_offsets(Connection& database);
// Both use edgelog_tables.
void note_own(Connection& database, const std::string& table, const OwnTable& own);
Result<std::optional<OwnTable>> read_own(Connection& database, const std::string& table);
// A table of 0.9 has only its comments.
std::optional<OwnTable> own_by_comments(const std::vector<Definition>& columns);
// It is no error if another worker was faster.
Status create_table(Connection& database, const std::string& table, const StoreSettings& settings, NewTable shape);
// The comment of a new table counts the statements of on_create that have run, until all have.
bool awaits_on_create(const TableKind& kind);
Status finish_on_create(Connection& database, const std::string& table, const std::vector<std::string>& statements);

// Code::invalid: the table can never have one of them. Code::exists: it has one, by the server's rules for names.
// Code::unsupported: this user cannot add any, or the table takes none.
Status add_to_table(Connection& database, const std::string& table, const std::vector<Column>& columns);
// False for a name that the server would refuse or change.
bool is_column_name(std::string_view name);

}  // namespace edgelog::connect::mysql
