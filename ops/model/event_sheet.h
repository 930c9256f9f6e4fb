#pragma once
// Events as the rows of a spreadsheet, with a column for each top-level field of their JSON. The header comes first,
// so all events are shown to learn() before the first row is written.
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/csv/writer.h"
#include "common/json/reader.h"
#include "ops/model/event.h"

namespace edgelog::ops {

class EventSheet {
 public:
  struct Options {
    std::function<std::string(std::int64_t ms)> time_text;
    bool with_places = false;                               // adds the columns partition, offset and headers
    bool open_ended = false;                                // rows will follow that learn() has not seen
    bool with_device_time = false, with_uncertain = false;  // These add the columns that earlier rows have needed.
  };
  static constexpr std::size_t fields_max = 1000;

  explicit EventSheet(Options options)
      : options_(std::move(options)),
        has_other_(options_.open_ended),
        has_device_time_(options_.open_ended || options_.with_device_time),
        has_uncertain_(options_.with_uncertain) {}

  void learn(const Event& event);
  const std::vector<std::string>& fields() const { return names_; }
  bool has_other() const { return has_other_; }
  bool has_device_time() const { return has_device_time_; }
  bool has_uncertain() const { return has_uncertain_; }
  void write_header(csv::Writer& out) const;
  // The column `other` takes fields without a column of their own, and values that are no JSON object. It exists only
  // if it was foreseen; without it, such an event is refused rather than written in part.
  Status write_row(const Event& event, csv::Writer& out);

 private:
  struct Cells {
    std::vector<json::Value> fields;  // by column
    std::string other;
  };
  void place(Cells& cells, const json::Field& field, bool adds_columns);
  Cells cells_of(const Event& event, bool adds_columns);

  Options options_;
  bool has_other_;
  bool has_device_time_;  // Adds the columns device_time and edgelog_clock.
  bool has_uncertain_;    // Adds the column time_uncertain.
  std::vector<std::string> names_;
  std::map<std::string, std::size_t, std::less<>> columns_;  // by name
  json::Reader reader_;
};

}  // namespace edgelog::ops
