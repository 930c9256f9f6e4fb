#pragma once
// Writes records to their tables, and decides whose fault a refusal is: a bad record becomes a dead letter, a bad table
// makes the sink wait. One thread.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/refill/lost_reads.h"
#include "connect/core/rejected.h"
#include "connect/port/erasures.h"
#include "connect/port/replays.h"
#include "connect/port/report.h"
#include "connect/port/table_store.h"
#include "connect/sink/batch.h"
#include "connect/sink/dead_letters.h"
#include "connect/sink/results.h"

namespace edgelog::connect {

struct SinkSettings {
  std::string name;
  std::vector<std::string> topics;
  std::string table;    // empty: each topic has a table of its name
  bool latest = false;  // one row per key, instead of one per record
  std::size_t batch_records = 10'000;
  std::size_t batch_bytes = 8 << 20;
  Duration linger = milliseconds(50);
  bool unwrap = false;         // Kafka Connect's envelope
  bool device_time = true;     // in tables that the sink has created
  bool blame_records = false;  // also when the table refuses all of them
  bool keeps_history = false;  // even a new table gets corrections as further rows
};

// The first word of Stored::last_record.
std::string signature_of(const Record& record);
// Its second word, with a leading space: the leader epoch in which the sink last checked its position. -1 is none.
std::string epoch_word(std::int64_t epoch);
std::int64_t epoch_in(const std::string& last_record);
// Its third word, by which the sink knows the records that come again after a restore.
std::string lost_reads_word(const refill::LostReads& lost);
refill::LostReads lost_reads_in(const std::string& last_record);

class TableWriter {
 public:
  // `stored`: the offsets in the database, which it moves. `going_on` is called for each transaction; false stops.
  TableWriter(const SinkSettings& settings, const LogReader& reader, DeadLetters& dead_letters, TableStore& store,
              Report& report, Positions& stored, std::function<bool()> going_on);

  // Code::exists: the database has other offsets. Code::invalid: a table refuses every record.
  // The `erased` records become neither rows nor dead letters, but still delete the rows that they make obsolete.
  Status write(const std::vector<Record>& records, RecordSet erased);
  // Takes Stored::last_record, which tells whether the table accepted rows before this start, and the leader epoch to
  // store with the records that follow.
  void recall(const Place& place, const std::string& last_record, std::int64_t epoch) {
    recall_rejected(place, last_record);
    recalled_[place] = last_record;
    epoch_words_[place] = epoch_word(epoch);
    lost_reads_[place] = lost_reads_in(last_record);
  }
  void recall_rejected(const Place& place, const std::string& last_record) {
    rejected_[place] = Rejected(last_record, stored_.at(place));
  }
  void recall_lost_reads(const Place& place, refill::LostReads lost) { lost_reads_[place] = std::move(lost); }
  // Whether this record has come again after a restore, and the table has its row. Ask once for each record.
  bool take_repeat(const Record& record);

  // The records of one partition that are written again. Each transaction moves `row` instead of their offset.
  struct Replaying {
    Place row;
    std::int64_t base = 0;  // The row has this, plus the number of fates that are settled.
    std::string fates;
    std::map<std::int64_t, std::size_t> indexes = {};  // in `fates`, by offset
  };
  bool may_have_rejected(const Place& place, std::int64_t offset) const;
  // As write(), but a table that refuses a record is never waited for, and results delete no rows a second time.
  Status replay(const std::vector<Record>& records, RecordSet erased, Replaying& replaying);
  // Writes records of one partition that the table has had before. It moves no offset, replaces no newer row, and
  // repeats no dead letter.
  Status restore(const std::vector<Record>& records, RecordSet erased);

  // Not empty once a table has got the history of results, or a limit has kept fields from their columns.
  const std::string& notice() const { return notice_; }

 private:
  using Records = std::span<const Record* const>;
  // A copy of a record, without its headers.
  struct Sample {
    std::uint32_t place = 0;
    std::int64_t at_ms = 0;
    std::optional<std::string> key, value;
  };
  struct Table {
    std::string name;
    Description description = {};
    bool known = false;
    bool credited = false;                    // at some time since the start
    std::size_t credit = 0;                   // how many refusals are blamed on records; an accepted row renews it
    int doubts = 0;                           // records that were blamed without credit since then
    std::vector<const Record*> records = {};  // of the batch under way
    std::optional<Sample> accepted = {};      // a record that it has taken
    bool fixed_columns = false;               // we cannot add any
    bool clean = false;                       // the last batch had no dead letter
  };

  // Halves the records until the one that the database refuses is alone.
  Status write_part(Table& table, Records records);
  // False if nothing was written, for any reason.
  bool write_in_slices(Table& table, Records records);
  Outcome try_write(Table& table, Records records, bool probe);
  Outcome lay_out_rows(Table& table, Records records, Sheet& sheet, Revision& revision);
  Revision revise(const Table& table, Records records) const;
  bool is_left_out(const Record& record) const;
  // Whether a correction can find the rows that it replaces.
  bool follows_corrections(const Table& table) const;
  bool has_results(Records records) const;
  bool would_append_results(const Table& table, Records records) const;
  Status prepare_for_results(Table& table, Records records);
  Status add_result_columns(Table& table);
  void note_history(const Table& table);
  void warn(std::string notice);
  Status describe(Table& table);
  Status add_columns(Table& table, const std::vector<Column>& columns);
  Status blame(Table& table, Records record, const Outcome& outcome);
  TableRules rules_for(const Table& table) const;
  void note_written(Table& table, Records records, const std::vector<Advance>& moves, const Sheet& sheet);
  void note_accepted(Table& table) const;
  Result<bool> refuses_accepted(Table& table);
  Result<bool> accepts_any(Table& table, Records records);
  Status refuse(const Record& record, const std::string& reason);
  // Whether it is being restored, and may have been refused before.
  bool has_letter(const Record& record) const {
    return restoring_ && may_have_rejected(reader_.place(record.place), record.offset);
  }
  refill::LostReads reads_after(const Place& place, Records records) const;
  std::vector<Advance> advances(const Table& table, Records records, const std::string& mark) const;
  Advance advance_in_replay(Records records) const;
  Status write_again(const std::vector<Record>& records, RecordSet erased);
  std::string rejected_word(const Place& place, std::int64_t next) const;

  const SinkSettings& settings_;
  const LogReader& reader_;
  DeadLetters& dead_letters_;
  TableStore& store_;
  Report& report_;
  Positions& stored_;
  std::function<bool()> going_on_;
  Batch batch_;
  std::string notice_;
  RecordSet erased_;  // of the batch under way
  std::map<std::string, Table> tables_;
  std::map<Place, std::string> recalled_, epoch_words_;
  std::map<Place, refill::LostReads> lost_reads_;
  std::map<Place, Rejected> rejected_;
  Replaying* replaying_ = nullptr;                 // during replay()
  bool restoring_ = false;                         // during restore()
  std::set<std::pair<Place, std::int64_t>> dead_;  // dead letters that are written, but not yet their batch
  std::size_t searches_ = 0;                       // varies the records that accepts_any() tries
};

}  // namespace edgelog::connect
