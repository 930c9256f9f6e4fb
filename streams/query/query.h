#pragma once
// A query as its file describes it. docs/reference/query-file.md explains the keys.
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/table.h"
#include "streams/core/windows.h"
#include "streams/query/zone.h"

namespace edgelog::streams {

inline constexpr const char* dead_letter_topic = "edgelog.dead-letters";
inline constexpr std::string_view no_zone = "none";

// A reading is a number, and any other value in its place counts as NULL.
enum class Type : unsigned char { number, integer, boolean, text, json, reading };
std::string_view name_of(Type type);

struct Field {
  std::string name;
  Type type = Type::text;
  bool optional = false;
  // What the cells of an undeclared CSV column have looked like.
  enum class Guess : unsigned char { none, whole_numbers, dates } guess = Guess::none;
  bool hidden = false;  // from SELECT *
};

// What gives a record its time_ms, unless a field does. `event` and `arrival` are the lake's two times.
enum class TimeSource : unsigned char { record, device, event, arrival };
std::string_view name_of(TimeSource source);
std::optional<TimeSource> time_source_named(std::string_view name);

// The member of a record's value that holds its event time.
struct TimeField {
  std::string name;             // empty: there is none
  std::int64_t per_second = 0;  // of a number; 0: its size tells
};

// A table of records in the SELECT: a topic in `from`, or a view in `around`.
struct Source {
  std::string name;  // of its table in the SELECT
  std::string topic;
  std::vector<Field> declared = {};  // what is read from each record
  std::vector<Field> fields = {};    // its columns: the declared ones, then those that the engine computes
  std::size_t first_of_topic = 0;    // the first of the query's sources that has this topic
  TimeField time = {};
  bool sees_corrections = false;  // another query's corrections and retractions are rows like any other

  bool around = false;
  Millis before = 0, after = 0, last = 0;
  std::optional<std::size_t> by = {};      // the declared field that takes the key's place for `last` and sessions
  std::vector<std::size_t> counters = {};  // the declared fields that consumption() reads
  std::map<std::size_t, std::size_t> amounts =
      {};              // by counter, the declared field that counts while it has no reading
  Millis silence = 0;  // how far back their earlier readings are sought, if the log still has them

  bool reads_before_start() const { return around || silence > 0; }
};

// A duration, or a number of weeks or months.
struct Length {
  enum class Unit : unsigned char { clock, weeks, months };
  Millis millis = 0;
  Unit unit = Unit::clock;
};

struct SessionSpec {
  Millis gap = 0;  // 0: the query has no sessions
  Length length;   // of `cut`
  Windows cut;     // no session continues from one of these into the next

  explicit operator bool() const { return gap > 0; }
};

struct TableSpec {
  std::string name;
  std::string file, topic;        // one of the two
  std::string table;              // its name in an SQLite file
  std::string encoding, decimal;  // of a CSV file
  std::string dates;              // of a CSV file: "day-first", "month-first", or empty
  std::vector<Field> fields;      // of a topic; for a CSV file, types that are not to be inferred
  std::string place;              // "FILE:LINE: tables.NAME"
};

class SiteClocks;

struct Query {
  std::string name, path;
  std::string text;  // the whole file, normalised: tells whether it has changed
  std::string sql;
  std::size_t sql_line = 1;
  std::vector<Source> sources;
  std::vector<TableSpec> tables;
  std::string to;
  std::string alarm;  // the title of the alarms that its results raise; empty: they raise none

  Length size, every;
  Windows windows;
  std::optional<Zone> zone;
  std::string zone_name;              // with `sites`, there may be several, with commas
  std::shared_ptr<SiteClocks> sites;  // null unless each site has its own zone
  // Where the windows begin and end, such as "1d in Europe/Amsterdam". It is stored, and equal for equal windows.
  std::string grid = "none";
  SessionSpec session;
  Millis after = 0;  // how far a window looks beyond its end, in any source
  Millis wait = 0, late = 0, keep = 0, early = 0;
  Millis silence = 0;  // 0 unless the SELECT calls consumption()
  bool strict = true;  // The SELECT means what it would mean in a question.
  TimeSource time_source = TimeSource::event;
  std::optional<TimeSource> former_time;  // Where the query has run with this one, it keeps it.
  // What the file leaves open, a query that has run keeps as it was; see runtime/defaults.h.
  bool has_default_time = false, has_default_strict = false;
  bool names_times = false;       // the SELECT may read event_time or arrival_time
  bool reads_local_time = false;  // its answer may depend on `zone`
  bool nulls_last = false;        // in ORDER BY, unless a term says otherwise
  bool empty = false, split = false;
  bool start_latest = false;
  Millis start = no_time;

  Duration timeout{};
  std::size_t memory = 0, scratch = 0;  // bytes
  std::size_t resident_share = 128;     // of `memory`; the service runs many queries, so each takes little
  Millis asked_at = no_time;            // of a question of `edgelog query`

  bool is_question() const { return asked_at != no_time; }
  bool reads_time_headers() const { return names_times || time_source != TimeSource::record; }
  bool has_days() const;  // or weeks or months, as its windows
  // Whether its windows or its SELECT need a time zone, and its file names none.
  bool lacks_zone() const { return !zone && (has_days() || reads_local_time); }
  // Gives it the zone that it lacks. Windows shorter than a day stay as they are. False if the zone is unknown.
  bool set_zone(const std::string& known_name);
  // The same for a zone of the sites. UTC, or an empty name, leaves the query as it is.
  Status take_zone(const std::string& site_zone);
  bool has_several_zones() const;
  // Those of the zone whose sites are being computed.
  const Windows& local_windows() const;
  // The zone of its SELECT, or no_zone if that needs none. With `sites`, see zone_of_each_site.
  std::string clock_zone() const;
  std::vector<std::string> topics() const;  // of the sources, each once
  // How much of one set of rows stays in memory; the rest goes to scratch files.
  std::size_t resident_bytes_max() const { return memory / resident_share; }
  // "FILE:LINE: sql: what", for the byte `at` of the SELECT.
  Error sql_error(Code code, std::string_view what, std::size_t at = 0) const;
  Error out_of_memory(std::string_view who, std::string_view remedy) const;
};

// Whether it has only letters, digits and `punctuation`.
bool is_name(std::string_view name, std::string_view punctuation);

// The query's name is that of its file. Errors name file and line.
Result<Query> read_query(const std::string& path);
Result<Query> read_query(const config::Document& document, const std::string& path);

// Reads "2026-03-01" or "2026-03-01T08:00:00+01:00". Without an offset the time is UTC.
Result<Millis> parse_time(std::string_view text);

}  // namespace edgelog::streams
