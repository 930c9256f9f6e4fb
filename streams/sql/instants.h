#pragma once
// SQLite has no type for times. The value of event_time is a text that shows the clock of the query's zone and its UTC
// offset, such as 2026-10-25 02:30:00.000+02:00. These functions compare such texts, and compute dates in that zone.
#include <array>
#include <optional>
#include <string_view>

#include "common/sqlite/database.h"
#include "streams/query/query.h"

struct sqlite3_value;

namespace edgelog::streams {

class InstantText {
 public:
  // `local` is what the zone's clock shows at `time`.
  InstantText(Millis time, Millis local);
  std::string_view view() const { return {text_.data(), text_.size()}; }

 private:
  std::array<char, 29> text_;
};

// Adds instant_ms() and the collation by_instant. `query` outlives the database.
void add_instant_functions(sqlite::Database& database, const Query& query);

// Replaces SQLite's date functions, which know only UTC and the machine's zone. As in PostgreSQL, a time without an
// offset is local, hours and minutes are added to the instant, and days and months to the calendar. One thread.
class ZonedDates {
 public:
  // An instant, or the reading of the local clock.
  struct Moment {
    Millis time = 0;
    bool is_local = false;
  };

  explicit ZonedDates(Zone zone) : zone_(std::move(zone)) {}
  // This object outlives the database.
  Status replace_functions_of(sqlite::Database& database);

  // Takes a time and its modifiers. Nothing where SQLite gives NULL.
  std::optional<Moment> evaluate(int count, sqlite3_value** arguments);
  Millis instant(Moment moment) const { return moment.is_local ? zone_.from_local(moment.time) : moment.time; }
  Millis local(Moment moment) const { return moment.is_local ? moment.time : zone_.to_local(moment.time); }
  // SQLite's own strftime(). The text is valid until the next call.
  std::optional<std::string_view> plain_strftime(std::string_view format, std::string_view time,
                                                 std::string_view modifier = "+0 days");

 private:
  std::optional<Moment> plain_moment(std::string_view time, std::string_view modifier, bool is_local);

  Zone zone_;
  sqlite::Database plain_;  // still has SQLite's functions
  sqlite::Statement strftime_;
};

}  // namespace edgelog::streams
