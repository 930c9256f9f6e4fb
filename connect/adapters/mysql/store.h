#pragma once
// MySQL and MariaDB as a sink's database.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "connect/adapters/mysql/catalog.h"
#include "connect/port/table_store.h"

namespace edgelog::connect::mysql {

class Store : public TableStore {
 public:
  Store(Settings database, StoreSettings settings);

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
  bool takes_slices() const override { return !settings_.latest && !rehearses_; }
  // The server cannot roll DDL back. So a rehearsal sends none, and pretends that its tables and columns exist.
  void rehearse() override { rehearses_ = true; }
  std::vector<std::string> untried() const override { return {untried_.begin(), untried_.end()}; }
  StoredRows* stored_rows() override;

 private:
  class RowAccess;

  Result<TableFacts> prepare(const std::string& table, NewTable shape);
  TableFacts pretend_table(const std::string& table, NewTable shape);
  Status check_key(const std::string& table, const TableFacts& facts) const;
  Status add_one_by_one(const std::string& table, const std::vector<Column>& columns, const Error& why);
  Outcome begin(const Write& write);
  Outcome transact(const Write& write);
  Outcome try_rows(const Write& write);

  Connection database_;
  StoreSettings settings_;
  std::unique_ptr<StoredRows> row_access_;
  std::map<std::string, TableFacts> tables_;  // as of describe()
  bool lock_conflict_ = false;                // has ended the last transaction

  bool rehearses_ = false;
  std::map<std::string, std::vector<Definition>> pretended_;  // columns, by their table
  std::set<std::string> untried_;
};

}  // namespace edgelog::connect::mysql
