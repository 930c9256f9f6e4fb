#pragma once
// The histories of a task's lookup tables, and their copy in the topic edgelog.tables.QUERY. A version is committed
// with the results that rest on it (S19). Queries without windows, or with previous(), have none. One thread.
#include <deque>

#include "streams/engine/table_history.h"
#include "streams/kafka/publisher.h"
#include "streams/kafka/undone_list.h"

namespace edgelog::streams {

// The problem of a query whose login may not use that topic.
std::string lacks_tables_topic(const Query& query, std::string_view what);

class TableVersions {
 public:
  // For each table, which of its present rows count for past windows too. It may be empty.
  using Backdating = std::vector<TableHistory::Prefixes>;

  TableVersions(const Assignment& task, Select& select);

  // Null if the query keeps no versions.
  TableHistory* history(std::size_t table) { return histories_.empty() ? nullptr : &histories_[table]; }
  struct Start {
    const std::vector<Checkpoint>& checkpoints;
    bool is_new = false;  // Stored versions are then those of an earlier query with this name, or were migrated.
  };
  // Once the tables are loaded, and earlier owners are fenced. Nothing else may have been sent yet.
  Status open(Publisher& publisher, KafkaReader& reader, const UndoneList& undone, Start start,
              const std::atomic<bool>& stop);
  // See TableHistory for these four.
  Status follow(Millis open);
  Status show(Millis window, const Backdating& backdating = {});
  Status backdate(Range windows, const Backdating& backdating);
  Status drop_before(Millis window);
  bool has_changed_before(Millis window);
  // Returns how many records it has sent.
  Result<std::size_t> send(Publisher& publisher);
  // follow() has found more changes than one transaction should have. Until store_in_parts(), send() sends nothing,
  // and no window may be computed.
  bool has_large_change() const { return has_large_change_; }
  // Commits those rows in transactions of their own, so nothing else may be uncommitted. The change is complete with
  // the next send() and its commit. After a kill before that, open() finds the rest and dates it alike.
  Status store_in_parts(Publisher& publisher, const std::atomic<bool>& stop);

  // Those of any table. `backdating` makes a table known if it names all its rows.
  Ranges unknown_windows(const Backdating& backdating = {}) const;
  // The flags with which `edgelog recompute` gives these windows the present rows of the tables that they lack.
  std::string flags_for(Range windows) const;
  // These unknown windows had to be corrected. That is a problem until they are known.
  void note_uncorrected(const Ranges& windows);
  Range uncorrected() const { return uncorrected_; }
  // Returns those of them that are known now. The caller has them corrected.
  Ranges take_correctable();
  void forget_uncorrected_before(Millis window);

  void stamp(Checkpoint& checkpoint) const;
  std::string problem() const;

 private:
  // Of a stored version. `earlier`: a query of this name wrote it before this one began.
  enum class Origin : std::uint8_t { own, migrated, earlier, erased };

  Status read_stored(KafkaReader& reader, const UndoneList& undone, bool is_new, const std::atomic<bool>& stop);
  Status restore(const std::string& value, Origin origin);
  Status begin_histories();
  Millis time_of_change(std::size_t table, Millis now) const;
  void set_large_change_aside(Millis now);
  Status store_rows(Publisher& publisher, std::size_t table, const std::atomic<bool>& stop);
  std::string key_prefix(std::size_t table) const;
  Status send_version(Publisher& publisher, std::size_t table, const RowVersions& versions,
                      const RowVersions::Key& key) const;
  Result<std::size_t> send_table(Publisher& publisher, std::size_t table);

  const Assignment& task_;
  const Query& query_;
  std::deque<TableHistory> histories_;  // for each table, or empty
  bool is_stored_ = true;               // False: the login may not use the topic.
  Range uncorrected_;
  // These have an entry for each table.
  std::vector<std::set<RowVersions::Key>> unsaved_;  // rows that were taken from the history, and are not sent yet
  std::vector<Millis> noticed_;                      // when it had a change that is stored in part; or no_time
  bool has_large_change_ = false;
};

}  // namespace edgelog::streams
