#pragma once
// What a source in mode "changes" keeps in PostgreSQL: a publication of its table and a replication slot, both called
// edgelog_NAME. The publication's comment holds the checkpoint.
#include <cstdint>
#include <string>

#include "connect/adapters/postgres.h"
#include "connect/core/table_shape.h"

namespace edgelog::connect {

class PostgresSlot {
 public:
  PostgresSlot(Postgres& database, const std::string& connector);

  const std::string& name() const { return name_; }
  // One worker at a time, as long as its connection lives. Code::exists: another one has it.
  Status lock();
  // Code::invalid if the server cannot have this slot.
  Status check();
  // Code::invalid if somebody else has a slot or publication of this name. `table` is the source's.
  Status check_ours(const std::string& table);

  struct State {
    bool usable = false;  // slot and publication exist, and the WAL is still there
    std::uint64_t confirmed = 0;
    std::int64_t retained_bytes = 0;
  };
  Result<State> state();
  // The WAL that the slot holds while nobody reads it; 0 if it is read or does not exist.
  Result<std::int64_t> abandoned_bytes();

  // Creates or alters the publication.
  Status publish(const TableShape& shape);
  // If `member` is published, stops publishing UPDATE and DELETE, so that PostgreSQL allows them without a replica
  // identity.
  Status withdraw(const Member& member);
  Status create_slot();
  Status drop_slot();
  // Drops slot and publication. False if there was neither.
  Result<bool> remove();

  Result<Checkpoint> load(const TableShape& shape);
  Status save(const Checkpoint& checkpoint);

 private:
  Postgres& database_;
  std::string name_;
};

}  // namespace edgelog::connect
