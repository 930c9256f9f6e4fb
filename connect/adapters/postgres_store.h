#pragma once
// PostgreSQL and TimescaleDB as a sink's database. Appends with COPY; writes the latest rows with one INSERT from
// arrays. Both were the fastest safe ways that were measured.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "connect/adapters/postgres.h"
#include "connect/adapters/postgres_columns.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

class PostgresStore : public TableStore {
 public:
  using Settings = StoreSettings;
  PostgresStore(PostgresSettings database, Settings settings);

  const TableRules& rules() const override { return settings_.rules; }
  Status connect() override;
  void disconnect() override { database_.disconnect(); }
  Result<std::map<Place, Stored>> offsets() override;
  Status begin_at(const Place& place, std::int64_t offset) override;
  Result<Description> describe(const std::string& table, NewTable shape) override;
  Status add_columns(const std::string& table, const std::vector<Column>& columns) override;
  Result<bool> is_empty(const std::string& table) override;
  Status add_window_index(const std::string& table) override;
  Outcome write(const Write& write) override;
  Outcome read_times(const TimesQuestion& question, StoredTimes& times) override;
  bool takes_slices() const override { return !settings_.latest; }
  void rehearse() override { rehearses_ = true; }
  StoredRows* stored_rows() override;

 private:
  class RowAccess;

  Status create(const std::string& table, NewTable shape);
  Result<std::optional<OwnTable>> read_own(const std::string& table);
  void note_own(const std::string& table, const OwnTable& own);
  Status check_key(const std::string& table);
  Outcome begin(const std::vector<Advance>& advances);
  Status prepare_offsets();
  Status alter(const std::string& sql, std::string& state);
  Outcome transact(const Write& write);
  Outcome replace(const Write& write);
  bool fails_without_fields(const Write& write, const std::string& reason);
  Outcome unless_changed(const Write& write, Outcome outcome);
  Outcome end(const char* sql);
  Outcome back(Outcome why);

  Postgres database_;
  Settings settings_;
  std::unique_ptr<StoredRows> row_access_;
  std::map<std::string, TableTraits> traits_;  // as of describe()
  bool rehearses_ = false;
  bool last_records_ = false;  // edgelog_offsets has that column
};

}  // namespace edgelog::connect
