#pragma once
// A database as a sink uses it. It keeps the offsets of what it holds, and moves them in the transaction that writes
// the rows: so a record is in the table once, whoever is killed. One thread.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "connect/core/event_columns.h"
#include "connect/core/row.h"
#include "connect/core/sheet.h"
#include "connect/port/log.h"
#include "connect/port/stored_rows.h"

namespace edgelog::connect {

struct Stored {
  std::int64_t next = 0;
  // "OFFSET:HASH", which tells a topic from an earlier one of its name; may be empty. If the table was accepting rows,
  // a space and the hash of its Description::version follow.
  std::string last_record = {};
  bool operator==(const Stored&) const = default;
};

// What a sink knows of a table that a sink has created. It is a row of edgelog_tables, under the table's name, so it
// outlasts whatever the owner alters, and a copy that takes the name.
struct OwnTable {
  std::vector<std::string> event_columns;  // those of core/event_columns.h that it was created with
};

struct Description {
  std::vector<Column> columns;
  std::string version;               // changes with the table's columns, constraints, triggers and policies
  std::optional<OwnTable> own = {};  // nothing: somebody else has created it
};

// What a table gets if it has to be created.
struct NewTable {
  bool for_events = true;    // the columns of core/event_columns.h
  bool for_results = false;  // window_column, query_column and their index
};

struct Advance {
  Place place;
  std::int64_t before = 0, after = 0;  // the stored offset now, and the one to store
  std::string last_record = {};        // empty: unchanged
};

enum class WriteStatus : unsigned char {
  written,
  fenced,    // the stored offset is not `before`: somebody else wrote, or the database was restored
  rejected,  // one of the rows cannot be stored, whenever it is tried
  changed,   // the table is not as it was described
  failed,    // the database cannot do it now
};
// Whose fault a rejection is.
enum class Blame : unsigned char {
  record,         // a value that its type does not take, or a duplicate
  likely_record,  // a field that no column takes
  either,         // a constraint or a trigger: the table may refuse every record
  table,          // it lacks a partition, or its sequence is behind
};
struct Outcome {
  WriteStatus write_status = WriteStatus::written;
  std::string reason = {};
  Blame blame = Blame::record;
  std::string constraint = {};            // the violated CHECK, domain or unique index, as the database names it
  std::vector<std::string> columns = {};  // that a violated NOT NULL or CHECK reads; known for a single row
  std::string sqlstate = {};
};

enum class Slice : unsigned char { more, end, abandon };

// A table that has these two columns and the key's holds the current results of queries.
inline constexpr const char* window_column = "window_start_ms";
inline constexpr const char* query_column = "edgelog_query";

// The rows that a query's correction or retraction makes obsolete.
struct Replaced {
  std::int64_t window_ms = 0;
  std::optional<std::string_view> key;
  std::string query;  // empty if the table does not name queries
  bool operator<(const Replaced& other) const {
    return std::tie(window_ms, key, query) < std::tie(other.window_ms, other.key, other.query);
  }
};

struct Write {
  const std::string& table;
  const std::vector<Column>& columns;  // of the table
  const std::string& version;
  const Sheet& sheet;
  const std::vector<std::string_view>& deleted;  // keys; deleted before the rows are written
  const std::vector<Advance>& advances;
  bool probe = false;  // roll back even if it succeeds
  // If set, `sheet` is the first slice of the rows, and each call replaces it by the next one while the database works
  // on the previous. All slices are one transaction. If it is not written, the outcome does not say why.
  std::function<Slice()> next_slice = {};
  std::span<const Replaced> replaced = {};  // deleted before the rows are written
  bool keeps_newer_windows = false;         // with rows = "latest": a row does not replace that of a later window
};

// With rows = "latest", it is true where `event_time` is a guess. A table gets it with the first such row.
inline constexpr const char* uncertain_column = "edgelog_uncertain";

// It names the import of a row, so that an undo finds it. A table that a sink has created gets it with the first one.
inline constexpr const char* import_column = "edgelog_import";

// A word of Stored::last_record, with a leading space. By it an erasure knows which topics share a table.
std::string table_word(const std::string& table, const TableRules& rules);
// A cell in ISO 8601 or milliseconds.
std::optional<std::int64_t> stored_time(std::string_view written);

// Asks a table with one row for each key, and with the column `event_time`, when its rows happened.
struct TimesQuestion {
  std::string table;
  std::vector<std::string_view> keys;
  bool has_clock = false, has_uncertain = false;  // the columns device_clock_column and uncertain_column
  std::string time_column = "event_time";         // as the table spells it

  // SQL that every database understands.
  std::string by_device() const { return has_clock ? std::string(device_clock_column) + " = 'ok'" : "false"; }
  std::string is_certain() const { return has_uncertain ? std::string(uncertain_column) + " IS NULL" : "true"; }
};
struct StoredTimes {
  struct Time {
    std::int64_t ms = 0;
    bool by_device = false;
  };
  std::int64_t now_ms = 0;
  std::map<std::string, Time, std::less<>> by_key;  // only the certain ones

  // `written` is ISO 8601 or milliseconds. Anything else is no time, and holds no reading back.
  void add(const std::string& key, std::string_view written, bool by_device);
};

struct StoreSettings {
  std::string connector;
  bool latest = false;
  std::vector<std::string> on_create;  // run once, after a table was created
  TableRules rules;

  OwnTable own_table(NewTable shape) const;
};

// SQL that every database understands. MySQL appends its table options.
inline constexpr const char* own_tables_sql =
    "CREATE TABLE IF NOT EXISTS edgelog_tables (name varchar(255) PRIMARY KEY, event_columns varchar(255) NOT NULL)";

// A comment on the time column of a table that the sink creates.
inline constexpr const char* device_time_comment =
    "Timestamp of the record. The time of the device, once a record has one, is in edgelog_time.";

class TableStore {
 public:
  virtual ~TableStore() = default;
  virtual const TableRules& rules() const = 0;
  // Opens a connection where none is open, and makes the table of offsets.
  virtual Status connect() = 0;
  virtual void disconnect() = 0;
  virtual Result<std::map<Place, Stored>> offsets() = 0;
  // Stores the first offset of a partition, unless there is one.
  virtual Status begin_at(const Place& place, std::int64_t offset) = 0;
  // Creates the table if it does not exist.
  virtual Result<Description> describe(const std::string& table, NewTable shape) = 0;
  // A column that the table can never have becomes a reserved name of rules(). Code::unsupported: we cannot add any.
  virtual Status add_columns(const std::string& table, const std::vector<Column>& columns) = 0;
  // False also if this user may not read it.
  virtual Result<bool> is_empty(const std::string& table) = 0;
  // On window_column and the key's column.
  virtual Status add_window_index(const std::string& table) = 0;
  virtual Outcome write(const Write& write) = 0;
  // Its outcome is WriteStatus::written if it has filled in `times`.
  virtual Outcome read_times(const TimesQuestion& question, StoredTimes& times) = 0;
  // Null only in a trial.
  virtual StoredRows* stored_rows() = 0;
  // Whether write() knows Write::next_slice.
  virtual bool takes_slices() const { return false; }
  // From connect() on, nothing that it does outlasts disconnect().
  virtual void rehearse() = 0;
  // What a rehearsal has left out, because the database could not take it back.
  virtual std::vector<std::string> untried() const { return {}; }
};

}  // namespace edgelog::connect
