#pragma once
// A database as an erasure uses it. A request names its value by a hash, so the sink reads the rows and judges them.
// Rows have no id, but the verdict rests only on the columns that were read. So it deletes by a fingerprint of those
// columns, which stays right whatever others write or move meanwhile. One thread.
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "connect/core/row.h"

namespace edgelog::connect {

struct Description;

// Rows that an erasure cannot delete, and what the database's owner must do about them.
struct OtherCopy {
  std::string what, step;
};

class StoredRows {
 public:
  // Times are ISO 8601, in UTC unless they name a zone. A boolean is "true" or "1". Nothing is NULL.
  using Cells = std::span<const std::optional<std::string_view>>;
  using Visit = std::function<Status(std::string_view fingerprint, Cells cells)>;

  virtual ~StoredRows() = default;
  virtual Result<bool> has_table(const std::string& table) = 0;
  // Of a table that exists. Unlike TableStore::describe(), it asks nothing of it that only writing needs.
  virtual Result<Description> describe(const std::string& table) = 0;
  // The tables that have the comment which sinks give to theirs, under any name. A server's are SCHEMA.TABLE.
  virtual Result<std::vector<std::string>> marked_tables() = 0;
  // Where the database itself keeps the table's rows a second time.
  virtual Result<std::vector<OtherCopy>> copies_of(const std::string& /*table*/) { return std::vector<OtherCopy>(); }
  // Reads every row, without a time limit. An error of `visit` ends it.
  virtual Status scan(const std::string& table, const std::vector<Column>& columns, const Visit& visit) = 0;
  // Commits, and returns how many rows it has deleted. It follows a scan of the same table and columns, and
  // `fingerprints` are sorted.
  virtual Result<std::int64_t> erase_rows(const std::string& table, const std::vector<Column>& columns,
                                          std::span<const std::string> fingerprints) = 0;
  // Removes the bytes of deleted rows from the files, as far as that disturbs no other user of the database.
  virtual Status drop_deleted_bytes() { return Ok{}; }
  // What the owner must do about the other bytes.
  virtual std::string files_step(const std::string& table) const = 0;
};

}  // namespace edgelog::connect
