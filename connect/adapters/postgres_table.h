#pragma once
// A table or view of PostgreSQL as a source: one SELECT is one moment. The JSON is PostgreSQL's own.
#include <string>

#include "common/base/metrics.h"
#include "connect/adapters/postgres.h"
#include "connect/adapters/postgres_encoding.h"
#include "connect/core/key_format.h"
#include "connect/port/table_reader.h"

namespace edgelog::connect {

// `key` as a source's settings have it; empty: the table's primary key.
Result<std::vector<KeyPart>> key_parts(Postgres& database, const std::string& table, const std::string& key);
// The SQL of a key for rows of `from`.
std::string key_expression(const Postgres& database, const std::vector<KeyPart>& parts, const std::string& from);
// Empty if the row is UTF-8.
std::string_view encoding_problem(std::string_view row);
// Streams the rows of `from`, which is SQL that calls its table t. Disconnects after an error.
Status read_rows(Postgres& database, const CodePage& code_page, const std::vector<KeyPart>& key,
                 const std::string& from, const TableReader::Row& row);

class PostgresTable : public TableReader {
 public:
  PostgresTable(PostgresSettings database, std::string connector, std::string table, std::string key,
                Gauge& retained_wal)
      : database_(std::move(database)),
        connector_(std::move(connector)),
        table_(std::move(table)),
        key_(std::move(key)),
        retained_wal_(retained_wal) {}
  Status read(const Row& row) override;

 private:
  void watch_old_slot();

  Postgres database_;
  CodePage code_page_;
  std::string connector_, table_, key_;
  Gauge& retained_wal_;
  bool may_have_slot_ = true;
};

}  // namespace edgelog::connect
