#pragma once
// The table of one topic: the rows that wait for their commit, and all of its upkeep. It knows nothing of Kafka, and
// gets the time as an argument. After an error, call withdraw() and open the table again. One thread.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "erase/request/request.h"
#include "lake/iceberg/table.h"
#include "lake/rows/row_maker.h"
#include "lake/tables/data_files.h"

namespace edgelog::lake {

struct TableRules {
  std::map<std::string, Type> declared = {};
  Duration history{}, retention{};
  // Gives the retention that the table has instead, from the one that it has stored.
  std::function<std::optional<Duration>(std::optional<std::int64_t> stored_ms)> own_retention = {};
};

class TopicTable {
 public:
  static Result<std::unique_ptr<TopicTable>> open(Folder folder, const TableRules& rules, const std::string& uuid,
                                                  WallMillis now, GoingOn going_on);

  const Table& table() const { return table_; }
  const Schema& schema() const { return schema_; }
  const Progress& committed() const { return table_.metadata().progress; }

  // The caller moves the positions past the events that it adds.
  void add(const Event& event);
  Progress& pending() { return pending_; }
  const Rows& waiting_rows() const { return rows_; }
  std::size_t waiting_bytes() const { return rows_.bytes() + replacements_.bytes(); }
  std::size_t waiting_misfits() const { return misfits_; }
  bool has_pending() const {
    return rows_.count > 0 || pending_ != committed() || schema_.columns().size() > table_.metadata().columns.size();
  }
  void discard_pending();
  Status commit(WallMillis now);

  // Call it before each commit, with the requests that are new to the table or reach a waiting row. When it returns, no
  // file has a row that they name, or an empty column whose name has their value; commit() leaves such rows and columns
  // out. In the files, a new request reaches every row unless it is a repeated one.
  Status obey(std::vector<Erasure> erasures, WallMillis now);

  // Call it before a request is answered. Afterwards no version or unfinished upload has what was erased.
  Status purge(WallMillis now) { return table_.purge(now); }

  // Another worker may have woken or died, and left files.
  void sweep_soon() { sweep_at_ms_ = 0; }
  // One step of retention, merging, expiry or sweeping. False if there was nothing to do.
  Result<bool> tidy(WallMillis now);
  // Which file is missing or damaged. New rows are still committed.
  std::string damage() const;
  // Whether it has stored a correction beside the result that it replaces, since it was opened.
  bool has_appended_corrections() const { return has_appended_corrections_; }

 private:
  TopicTable(Table table, const TableRules& rules, GoingOn going_on);
  Ages ages_at(WallMillis now) const;
  void note_expiry(WallMillis now);
  bool keeps_current_results();
  void append_result(const Event& event);
  Status remove_replaced_results(Change& change);
  Status erase_from_files(const std::vector<Erasure>& erasures, WallMillis now);
  enum class Counting : bool { erased_rows, all };
  void erase_from_pending(Counting counting);
  void note_missed_rows(WallMillis now);
  void drop_columns(const std::set<std::size_t>& indexes);
  Status merge(const FileList& files, WallMillis now);

  Table table_;
  TableRules rules_;
  GoingOn going_on_;
  Schema schema_;
  RowMaker maker_;
  Rows rows_;
  Replacements replacements_;
  std::size_t misfits_ = 0;
  Progress pending_;
  std::vector<Erasure> erasures_;  // Of the last obey().
  std::int64_t sweep_at_ms_ = 0;   // By the table's age.
  bool has_appended_corrections_ = false;
  std::string damage_;
  std::int64_t damage_ms_ = 0;
};

}  // namespace edgelog::lake
