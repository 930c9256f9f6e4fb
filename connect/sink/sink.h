#pragma once
// Copies topics to tables. A batch of records, the rows that they become and the offsets after them are one transaction
// of the database; whatever goes wrong, the sink forgets what it holds and begins again from the stored offsets. So
// there is one way to recover, from a killed worker as from a database that was restored. One thread: run().
#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "common/refill/resume.h"
#include "common/worker/backoff.h"
#include "connect/port/lake_records.h"
#include "connect/port/log.h"
#include "connect/port/report.h"
#include "connect/port/table_store.h"
#include "connect/sink/dead_letters.h"
#include "connect/sink/health.h"
#include "connect/sink/table_writer.h"

namespace edgelog::connect {

class Sink {
 public:
  using Clock = std::function<Instant()>;
  Sink(SinkSettings settings, LogReader& reader, DeadLetters& dead_letters, Erasures& erasures, Replays& replays,
       TableStore& store, Report& report, Clock clock, FindInLake find_in_lake = {});

  // Until `stop` is set, or the reader has to be replaced.
  Status run(const std::atomic<bool>& stop);
  // One turn of run(): waits for at most a fifth of a second, unless the database takes longer.
  void step();

  const std::map<Place, std::int64_t>& stored() const { return stored_; }

 private:
  using Keys = std::set<std::string, std::less<>>;

  Status begin();
  Status begin_place(const Place& place, const std::map<Place, Stored>& known,
                     std::vector<std::pair<Place, std::int64_t>>& from);
  Status follow_restore(const Place& place, const refill::LogFacts& log, Stored& stored);
  bool probe_database();
  bool waits_out_outage();
  void look_at_stopped();
  void gather();
  // Reports progress during a long batch. False if the sink is to stop.
  bool going_on();
  void stop_place(const Place& place, std::int64_t end);
  bool check_identity();
  Status move_to(const Place& place, std::int64_t offset, const std::string& last_record = {});
  Status write();
  void commit();
  void pause(const Error& error);
  // False if the sink must begin again, or has nothing to read.
  bool is_reading();

  void recall_replays(const std::map<Place, Stored>& known);
  // True if it has worked on a replay, after which the sink begins again.
  bool replays();
  Status work_on(Replay& replay);
  Status work_on_partition(Replay& replay, std::int32_t partition, const Stored& progress);
  Status replay_part(const Place& place, std::span<const ListedRecord> part, std::int64_t base, std::string& fates);
  Status open_row(const Place& row, std::int64_t next);

  // False if it has used the reader, after which the sink begins again.
  bool obey_erasures();
  void obey_without_partitions();
  Status restore_rows(const std::string& topic);
  Status read_written(const Place& place, const std::function<Status(std::vector<Record>&)>& take);
  Status find_undone_keys(const Place& place, Keys& keys, std::map<std::uint32_t, Keys>& by_place);
  Result<std::vector<ListedRecord>> find_latest(const Place& place, const Keys& keys, Keys& in_log);
  Status restore_from(const Place& place, const Keys& keys, Keys& in_log);
  Status restore_from_lake(std::uint32_t place, const Keys& keys);

  SinkSettings settings_;
  LogReader& reader_;
  Erasures& erasures_;
  Replays& replays_;
  TableStore& store_;
  Report& report_;
  Clock clock_;
  FindInLake find_in_lake_;
  Health health_;
  worker::Backoff backoff_;
  const std::atomic<bool>* stop_ = nullptr;

  std::uint64_t assignment_generation_ = 0;  // of the reader's assignment that stored_ belongs to; 0: begin again
  std::uint64_t outages_ = 0;                // of the reader, when stored_ was checked
  Instant retry_{};                          // nothing is tried before
  Instant looked_{};                         // when stopped partitions were last looked at
  Instant committed_{}, probed_{};
  std::map<Place, std::int64_t> stored_;    // offsets in the database
  std::map<Place, std::string> stopped_;    // partitions that need a person, and why
  std::map<Place, std::string> unchecked_;  // Stored::last_record, until it was read again
  std::map<Place, Stored> replaced_;        // what the database has of partitions whose last record differs
  std::set<Place> doubted_;                 // a restore may have taken their last record
  bool paused_ = false;                     // the last try failed
  bool refused_ = false;                    // because the table accepted no record
  std::vector<Record> records_;             // read and not yet written
  std::int64_t replay_mark_ = 0;
  Instant replay_at_{};
  bool has_replay_failed_ = false;
  TableWriter writer_;
};

}  // namespace edgelog::connect
