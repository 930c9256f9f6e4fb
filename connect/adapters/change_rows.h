#pragma once
// Turns the texts of a replication stream into keys and JSON. PostgreSQL does it itself, many rows at once, so that a
// row looks the same however it was read. The table is never read: it may be ahead of the stream.
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/adapters/postgres.h"
#include "connect/core/pgoutput.h"
#include "connect/core/table_shape.h"
#include "connect/port/change_log.h"

namespace edgelog::connect {

// For the changes that follow one Relation message.
class ChangeRows {
 public:
  ChangeRows(Postgres& database, pgoutput::Relation relation) : database_(database), relation_(std::move(relation)) {}

  struct Item {
    pgoutput::Change* logged;
    Change* change;
  };
  // Fills in each change, or its problem. The changes were logged between `then` and `now`.
  Status render(const Checkpoint& then, const TableShape& now, const std::vector<Item>& items);

 private:
  struct Wanted {
    const pgoutput::Tuple* tuple;
    std::optional<std::string>* text;
    Change* change;
  };
  Status describe(const Checkpoint& then, const TableShape& now);
  Result<std::string> sent_columns(const Member* member);
  std::string shown_columns(const Member* root, const Member* member) const;
  void note_unchanged(const Item& item) const;
  Status select(bool keys, std::span<const Wanted> wanted);

  Postgres& database_;
  pgoutput::Relation relation_;
  std::pair<Fingerprint, Fingerprint> described_;  // `then` and `now` of what follows
  std::string keys_sql_, rows_sql_;                // from arrays of texts, one for each column
  std::vector<bool> in_key_;                       // for each column
  bool old_key_logged_ = true;
  std::string problem_;  // of every change
};

// ChangeLog::generated(). Code::invalid if an expression fails.
Result<std::string> compute_generated(Postgres& database, const Member& member, const Change& change);

}  // namespace edgelog::connect
