#pragma once
// A file as events. It keeps a few numbers for each device and column, and for a row only in the
// passes of meter_times.cc. One thread.
#include <filesystem>
#include <functional>

#include "cli/import/file/changes.h"
#include "cli/import/file/columns.h"
#include "cli/import/file/counted_hours.h"
#include "cli/import/file/course.h"
#include "cli/import/file/intervals.h"
#include "cli/import/file/times.h"

namespace edgelog::ops::importing {

// Both ends belong to it.
struct Period {
  std::int64_t first_ms = INT64_MAX, last_ms = INT64_MIN;

  void add(std::int64_t ms) { *this = {std::min(first_ms, ms), std::max(last_ms, ms)}; }
  bool has(std::int64_t ms) const { return ms >= first_ms && ms <= last_ms; }
  bool meets(const Period& other) const { return first_ms <= other.last_ms && last_ms >= other.first_ms; }
};

// Valid during the call that gets it.
struct FileEvent {
  std::string_view device;
  std::int64_t time_ms = 0;
  std::string_view value;
};

// What one pass over the file has found.
struct Findings {
  static constexpr std::size_t devices_max = 100'000, faults_shown_max = 40;
  struct Meter {
    CounterCourse counter, interval;  // by the field that has the values
  };
  struct Device {
    Period period;
    RepeatedHour hour;
    std::map<const meter::Quantity*, Meter> meters;
    Intervals intervals;  // of the events that have the use of an interval
    Changes changes;      // of a meter, and of a device that is named after its column or file
    bool has_temperature = false;
  };
  struct Example {
    std::string device;
    std::int64_t time_ms = 0;
    std::string value;
  };

  std::int64_t rows = 0, events = 0, unusable = 0;
  std::int64_t future = 0;         // rows among the unusable
  std::int64_t left_out = 0;       // rows, by --where, --from and --to
  std::int64_t empty = 0;          // rows with a time and no value
  std::int64_t set_aside = 0;      // cells that are in `state` or `extra`
  std::int64_t clock_changes = 0;  // events in an hour that their zone repeats or skips
  std::int64_t short_rows = 0;     // that omit their last cells
  bool has_local_times = false;
  std::int64_t offset_minutes_min = INT64_MAX, offset_minutes_max = INT64_MIN;  // from UTC, as meters' rows state it
  Period period;
  std::map<std::string, Device, std::less<>> devices;
  std::vector<std::string> faults;
  std::vector<Example> examples;
  std::uint64_t fingerprint = 0;  // of the events in their order, however the file spells them
  std::uint64_t readings = 0;     // the same without their devices
  std::size_t event_bytes_max = 0;
  bool has_changes = false;  // of any device
};

class EventFile {
 public:
  using Take = std::function<Status(const FileEvent&)>;
  using Progress = std::function<void(std::int64_t rows)>;

  // Rows after `now_ms` are unusable.
  EventFile(FileOptions options, std::int64_t now_ms) : options_(std::move(options)), now_ms_(now_ms) {}
  EventFile(const EventFile&) = delete;

  // Reads the whole file, and again if a late row has changed how the earlier ones are read. An error names its flag.
  Status survey(const Progress& progress);
  // After survey(). Fails if a meter has two rows for one time, other than at a change of the clocks.
  Status check_repeated_times();
  // After survey(). Fails if a counter runs backwards, so that its use would be too high.
  Status check_small_falls() const;
  // Fails if the amounts of a meter are the balance of energy taken and returned.
  Status check_negative_amounts() const;
  // After survey(). Fails if a field for counters got a column that is none.
  Status check_counters() const;
  // After survey(). Fails if almost no row is usable, which usually means that the header is another table's.
  Status check_usable_rows() const;
  // Gives the events that survey() has found, or fails because the file has changed.
  Status read(const Take& take);

  const FileOptions& options() const { return options_; }
  const Findings& findings() const { return surveyed_; }
  const Roles& roles() const { return roles_; }
  const Columns& columns() const { return columns_; }
  const std::string& format() const { return shape_.format; }
  csv::DayOrder day_order() const { return times_.order(); }

 private:
  Status read_flags();
  Status read_time_flags();
  Status read_shift();
  Status read_bound(const std::string& given, std::string_view flag, std::int64_t& bound) const;
  Status pass(const Take& take, const Progress& progress, std::int64_t rows_max);
  Status pass_until_settled(const Progress& progress);
  Result<bool> settle(bool is_whole);
  Status note_fault(const Error& error);

  // These are in meter_times.cc.
  bool is_near_clock_change() const;
  Status refuse_repeated_time(const std::string& device, const std::string& field, std::int64_t time_ms);
  Status measure_intervals();
  // Of the present event. Zero unless it has mean power.
  std::int64_t power_length_ms() const;

  // These are in event_rows.cc. Code::invalid makes only the row unusable.
  Status take_row(const Take& take);
  Result<bool> sort_cells();
  std::optional<std::int64_t> counted_time();
  Status read_time();
  Status append_cell(Column& column, const Cell& cell);
  void note_meters(Findings::Device& device, std::int64_t time_ms, std::string_view value);
  bool is_empty_row() const;
  Status give_event(const Take& take);
  Error refuse(Code code, std::string_view why) const;

  const FileOptions options_;
  const std::int64_t now_ms_;
  std::optional<text::Encoding> encoding_;
  MomentsOfLocal zone_;
  std::int64_t from_ms_ = INT64_MIN, to_ms_ = INT64_MAX, shift_ms_ = 0;
  std::filesystem::file_time_type modified_;
  Rows::Shape shape_;
  Roles roles_;
  Columns columns_{options_, roles_};
  TimeReader times_{Dates::unknown};
  CountedHours hours_;
  Findings surveyed_;
  std::vector<std::int64_t> lengths_ms_;  // of each event, with --mean-power

  // Of the present pass.
  std::unique_ptr<Rows> rows_;
  Findings found_;
  std::string undecided_date_;
  // Many exports are sorted by device. It is valid once the pass has an event.
  decltype(Findings::devices)::iterator last_device_;
  // Of the present row.
  std::vector<std::string_view> time_cells_, device_cells_;
  std::vector<std::pair<Column*, const Cell*>> values_;
  std::size_t empty_cells_ = 0;
  std::vector<const Column*> metered_;  // the columns of meters that gave the present event a number
  bool has_temperature_ = false;        // the present event
  std::int64_t local_ms_ = 0, offset_minutes_ = 0;
  LocalMoments moments_;
  std::string device_;
  EventMembers members_;
};

}  // namespace edgelog::ops::importing
