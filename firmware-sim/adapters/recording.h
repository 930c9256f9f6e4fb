#pragma once
// One recorded file as events of devices: which columns are meant, and what their cells say as numbers and times.
// Where a cell has two readings, the rest of its column is read to decide.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/csv/moment.h"
#include "common/csv/number.h"
#include "common/csv/table_file.h"
#include "firmware-sim/core/source.h"

namespace edgelog::firmware {

using csv::DayOrder, csv::Moment, csv::TimeColumn, csv::TimeFormat, csv::day_order, csv::write_moment;
using csv::Decimal, csv::NumberColumn, csv::Reading, csv::decimal_sign;
using csv::Form, csv::Source, csv::TableFile, csv::find_column, csv::read_members;

struct ReplayField {
  std::string name;  // in the payload
  std::string column;
  bool number = false;  // a JSON number where the cell is one, null where it has none (nothing, n/a, NaN), else text
};

struct RecordingConfig {
  char delimiter = '\t';
  bool header = true;                // each file begins with its column names
  std::vector<std::string> columns;  // without a header
  std::string device_column;         // empty: the file is of one device
  std::vector<ReplayField> fields;   // empty: every column, as text
  std::vector<std::string> notice;   // fields that a device repeats in its notices
  std::vector<std::string> time;     // columns that make up the recorded time
  TimeFormat time_format = TimeFormat::none;
  DayOrder day_order = DayOrder::unknown;
  Decimal decimal = Decimal::unknown;
  std::string encoding;  // of files that are not UTF-8; empty: none
};

class Recording {
 public:
  // `config`, `form` and `encoding` outlive this object. `device`: where no column names it.
  static Result<Recording> open(Source source, const RecordingConfig& config, const Form& form,
                                text::Encoding* encoding, std::string device);

  // The next row: false at the end. Code::invalid: this row is refused, the next one may be good.
  Result<bool> next();
  std::string_view device() const { return device_; }
  std::optional<WallMillis> at() const { return at_; }  // nothing: no time is recorded
  // The row as an event. Code::invalid: it is refused.
  Result<Made> make();

  const TableFile& file() const { return file_; }

 private:
  struct Column {
    bool is_number = false, is_time = false;
    bool surveyed = false;  // the whole column was read, and says nothing more
    NumberColumn number;
    TimeColumn time;
    Moment moment;  // of the row
  };
  struct Field {
    const ReplayField* field;
    std::size_t column;
    bool in_notice;
  };

  Recording(TableFile file, const RecordingConfig& config, const Form& form, text::Encoding* encoding,
            std::string device);
  void use_columns();
  Status read_time();
  Status append(const Field& field, Made& made);
  Status append_number(const Field& field, Made& made);
  Reading read_number(std::size_t column);
  Reading read_moment(std::size_t column);
  Decimal survey_numbers(std::size_t column) const;
  DayOrder survey_dates(std::size_t column) const;
  // Reads the file again until `decided` says that it has seen enough.
  void survey(const std::function<bool(const std::vector<std::string_view>&)>& decided) const;
  Error refuse(std::size_t column, std::string_view why) const;

  TableFile file_;
  const RecordingConfig* config_;
  const Form* form_;
  text::Encoding* encoding_;
  std::string device_;
  std::size_t device_at_ = 0;
  std::vector<ReplayField> all_;  // one a column, where the configuration names no fields
  std::vector<Field> fields_;
  std::vector<std::size_t> time_at_;
  std::vector<Column> columns_;
  std::optional<WallMillis> at_;
  std::string json_;
};

}  // namespace edgelog::firmware
