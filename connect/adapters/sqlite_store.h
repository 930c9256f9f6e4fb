#pragma once
// SQLite as a sink's database.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/sqlite/database.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

class SqliteStore : public TableStore {
 public:
  using Settings = StoreSettings;
  SqliteStore(std::string path, Settings settings);

  const TableRules& rules() const override { return settings_.rules; }
  Status connect() override;
  void disconnect() override { database_ = {}; }
  Result<std::map<Place, Stored>> offsets() override;
  Status begin_at(const Place& place, std::int64_t offset) override;
  Result<Description> describe(const std::string& table, NewTable shape) override;
  Status add_columns(const std::string& table, const std::vector<Column>& columns) override;
  Result<bool> is_empty(const std::string& table) override;
  Status add_window_index(const std::string& table) override;
  Outcome write(const Write& write) override;
  Outcome read_times(const TimesQuestion& question, StoredTimes& times) override;
  void rehearse() override { rehearses_ = true; }
  StoredRows* stored_rows() override;

 private:
  class RowAccess;

  Status create(const std::string& table, NewTable shape);
  Result<std::optional<OwnTable>> read_own(const std::string& table, const std::string& definition);
  Status note_own(const std::string& table, const OwnTable& own);
  Status prepare_offsets();
  Result<std::vector<std::vector<std::string>>> rows(const char* sql, const std::string& parameter);
  Result<std::string> version(const std::string& table);
  bool is_strict(const std::string& table);
  Result<sqlite::Statement> prepare_insert(const Write& write, const std::vector<std::size_t>& cells);
  Outcome classify_error(const Status& status) const;
  Outcome move(const std::vector<Advance>& advances);
  Outcome insert(const Write& write);
  Outcome remove(const Write& write);
  Outcome remove_replaced(const Write& write);

  std::string path_;
  sqlite::Database database_;
  Settings settings_;
  std::unique_ptr<StoredRows> row_access_;
  bool rehearses_ = false;
};

}  // namespace edgelog::connect
