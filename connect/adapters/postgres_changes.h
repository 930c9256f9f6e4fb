#pragma once
// The changes of a PostgreSQL table by logical replication. One connection streams; one holds the lock, watches the
// catalog and makes JSON of rows; a third holds the snapshot during a comparison. Invariants: connect/README.md.
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/metrics.h"
#include "connect/adapters/change_rows.h"
#include "connect/adapters/postgres_catalog.h"
#include "connect/adapters/postgres_slot.h"
#include "connect/adapters/postgres_stream.h"
#include "connect/port/change_log.h"

namespace edgelog::connect {

class PostgresChanges : public ChangeLog {
 public:
  struct Settings {
    PostgresSettings database;
    std::string connector, table, key, topic;
    Duration inspect_every;
  };
  PostgresChanges(const Settings& settings, Gauge& retained_wal);

  // Whether open() would find what it needs; changes nothing.
  Status check();
  // Makes this worker the one that follows the table, and checks the table. Code::exists: another one does.
  Status claim();

  Result<Opened> open(const std::string& after) override;
  Result<std::vector<Change>> poll(Duration wait) override;
  Status confirm() override { return stream_.confirm(); }
  Status keep_alive() override;
  Result<std::string> generated(const Change& change) override;

  bool continuous() const override { return continuous_ && checkpoint_.fingerprint == shape_.fingerprint; }
  bool needs_comparison() const override { return checkpoint_.phase != Phase::equal || !continuous(); }
  const UnsureKeys& unsure() const override { return checkpoint_.unsure; }
  const TopicMark& topic_mark() const override { return checkpoint_.topic; }
  Status set_topic_mark(const TopicMark& mark) override;
  Status distrust_topic() override;
  Status demand_comparison() override;
  Status add_unsure(std::string_view key) override;

  Status mark() override;
  Status freeze() override;
  bool reached() const override { return !follows() || beyond_snapshot_ || stream_.end() >= mark_; }
  Status read(const Row& row) override;
  Status compared(const UnsureKeys& except) override;

 private:
  using Phase = Checkpoint::Phase;
  struct Pending {
    std::uint64_t commit;
    std::uint32_t number;
    std::shared_ptr<ChangeRows> rows;
    pgoutput::Change change;
  };

  // Before the first comparison the changes are of no use.
  bool follows() const { return checkpoint_.phase == Phase::stale || checkpoint_.phase == Phase::equal; }
  std::string position(std::uint64_t lsn, std::uint32_t number) const;
  Status connect();
  Status describe();
  Result<PostgresSlot::State> slot_state();
  Status inspect();

  Status receive(Duration wait);
  Status handle(pgoutput::Message message);
  bool next_is_new();
  Status await_visibility();
  Result<std::vector<Change>> render();

  Status check_writers();
  Status take_snapshot();

  Postgres database_, reading_;
  CodePage code_page_;
  PostgresStream stream_;
  PostgresSlot slot_;
  FollowedTable followed_;
  Duration inspect_every_;
  Gauge& retained_wal_;
  bool claimed_ = false;
  TableShape shape_;
  Fingerprint published_;  // of the shape that the publication was last adjusted to
  Instant inspected_{};
  std::string origin_;  // system and timeline: the positions of others mean nothing here
  Checkpoint checkpoint_;
  bool continuous_ = false;

  std::string after_;  // the last change that was given, or that the topic had
  std::map<std::uint32_t, std::shared_ptr<ChangeRows>> relations_;
  bool redescribed_ = false;  // a Relation message came, as it does after most DDL
  pgoutput::Begin transaction_;
  std::uint32_t number_ = 0;        // of the last change in it
  bool copied_ = false;             // the last comparison saw it
  std::set<std::uint32_t> unseen_;  // streamed transactions that other sessions may not see yet
  std::vector<Pending> pending_;

  std::uint64_t mark_ = 0;
  std::string frozen_;             // the snapshot of the comparison under way
  bool beyond_snapshot_ = false;   // the stream has come to a transaction that it does not see
  std::string writers_of_;         // the fingerprint of a publication, and
  std::set<std::string> writers_;  // the transactions that may have written to the table before it
};

}  // namespace edgelog::connect
