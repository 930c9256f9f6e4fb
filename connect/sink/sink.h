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
#include "common/json/reader.h"
#include "common/worker/backoff.h"
#include "connect/port/log.h"
#include "connect/port/report.h"
#include "connect/port/table_store.h"
#include "connect/sink/dead_letters.h"
#include "connect/sink/health.h"

namespace edgelog::connect {

struct SinkSettings {
  std::string name;
  std::vector<std::string> topics;
  std::string table;    // empty: each topic has a table of its name
  bool latest = false;  // one row per key, instead of one per record
  std::size_t batch_records = 10'000;
  std::size_t batch_bytes = 8 << 20;
  Duration linger = milliseconds(50);
};

class Sink {
 public:
  using Clock = std::function<Instant()>;
  Sink(SinkSettings settings, LogReader& reader, DeadLetters& dead_letters, TableStore& store, Report& report,
       Clock clock);

  // Until `stop` is set.
  void run(const std::atomic<bool>& stop);
  // One turn of run(): waits for at most a fifth of a second, unless the database takes longer.
  void step();

  const std::map<Place, std::int64_t>& stored() const { return stored_; }

 private:
  struct Table {
    std::string name;
    std::vector<Column> columns = {};
    bool known = false;
  };

  Status begin();
  Status begin_place(const Place& place, const std::map<Place, std::int64_t>& known,
                     std::vector<std::pair<Place, std::int64_t>>& from);
  void look_at_stopped();
  void gather();
  Status write_all();
  // Writes records [begin, end), all of one table; halves them where the database refuses one.
  Status write(Table& table, std::size_t begin, std::size_t end);
  Outcome try_write(Table& table, std::size_t begin, std::size_t end);
  Outcome describe(Table& table);
  void read_all(std::size_t begin, std::size_t end);
  void read_latest(std::size_t begin, std::size_t end);
  Row& next_row(std::size_t record);
  bool is_dead(std::size_t record) const;
  // True if the record's value is read into the row.
  bool read_value(std::size_t record, Row& row);
  Status refuse(std::size_t record, const std::string& reason);
  std::vector<Advance> advances(std::size_t begin, std::size_t end) const;
  Table& table_of(const Record& record);
  void commit();
  void pause(const std::string& reason);

  SinkSettings settings_;
  LogReader& reader_;
  DeadLetters& dead_letters_;
  TableStore& store_;
  Report& report_;
  Clock clock_;
  Health health_;
  worker::Backoff backoff_;
  json::Reader json_;

  std::uint64_t generation_ = 0;  // of the reader's assignment that stored_ belongs to; 0: begin again
  Instant retry_{};               // nothing is tried before
  Instant looked_{};              // when stopped partitions were last looked at
  Instant committed_{};
  std::map<Place, std::int64_t> stored_;           // offsets in the database
  std::map<Place, std::string> stopped_;           // partitions that need a person, and why
  std::map<std::string, Table> tables_;            // by topic
  std::set<std::pair<Place, std::int64_t>> dead_;  // dead letters that are written, but not yet their batch
  std::vector<Record> records_;                    // read and not yet written
  std::vector<Row> rows_;                          // the first row_count_ are of the batch under way
  std::vector<std::size_t> origins_;               // the record of each row
  std::size_t row_count_ = 0;
  std::vector<std::string_view> deleted_;                 // keys whose latest record is a tombstone
  std::vector<std::pair<std::size_t, std::string>> bad_;  // records that are no rows, and why
};

}  // namespace edgelog::connect
