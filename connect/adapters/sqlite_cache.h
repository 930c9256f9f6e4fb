#pragma once
// A row cache in a temporary SQLite database: 2 MB in memory, the rest in an unlinked file in TMPDIR or /var/tmp.
#include <optional>
#include <string_view>

#include "common/sqlite/database.h"
#include "connect/port/row_cache.h"

namespace edgelog::connect {

class SqliteCache : public RowCache {
 public:
  Status clear() override;
  Status put(std::string_view key, std::string_view json, std::string_view position) override {
    return put_.bind(1, key).bind(2, json).bind(3, position).run();
  }
  Status erase(std::string_view key) override { return erase_.bind(1, key).run(); }
  Result<std::optional<Entry>> get(std::string_view key) override;

 private:
  sqlite::Database database_;
  sqlite::Statement put_, erase_, get_;
};

}  // namespace edgelog::connect
