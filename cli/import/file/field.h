#pragma once
// Turns the cells of one column into one field of the events. It learns from them which decimal sign the column has,
// and whether its digits are identifiers.
#include <map>
#include <optional>

#include "cli/import/file/names.h"
#include "cli/import/file/rows.h"
#include "common/csv/number.h"

namespace edgelog::ops::importing {

// COLUMN=FIELD, COLUMN=FIELD*FACTOR, or COLUMN=FIELD:CELL=VALUE:CELL=VALUE
struct FieldRule {
  std::string column, field;
  double factor = 1;
  std::map<std::string, std::string, std::less<>> words = {};
  bool from_fahrenheit = false, is_mean_power = false;
  bool takes_json = false;   // A text that is a JSON object or list is stored as that.
  bool is_exported = false;  // A table's cell may have the apostrophes that our exports put before formulas.
};
Result<FieldRule> parse_field_rule(std::string_view given);

// An event's value while it is built. Each member has a comma before it.
struct EventMembers {
  std::string fields, extra;
};

class Field {
 public:
  // `is_reading`: the cell is its row's one reading, so a word in place of a number goes to `state`, and not to
  // `extra`.
  Field(FieldRule rule, FieldType type, bool is_reading, csv::Decimal decimal);

  // Returns `good`, `undecided` or `opposed`, or `other` if the cell was kept but does not fit the field.
  csv::Reading append(const Cell& given, EventMembers& members);

  // The next numbers are mean power over so many hours, and become energy. Zero ends that.
  void set_hours(double hours) { hours_ = hours; }

  const std::string& name() const { return rule_.field; }
  // What the last append() has written, if that was a number.
  const std::string& last_number() const { return number_; }
  bool converts_fahrenheit() const { return rule_.from_fahrenheit; }
  csv::NumberColumn& numbers() { return numbers_; }
  // Whether it would now write an earlier cell differently. The call resets that.
  bool take_change() {
    has_written_word_ = false;
    return std::exchange(has_changed_, false);
  }

 private:
  csv::Reading append_plain(const Cell& cell, EventMembers& members);
  csv::Reading append_number(const Cell& cell, EventMembers& members);
  std::optional<double> factor_for(std::string_view unit) const;
  bool convert(double factor);
  bool takes_unit(std::string_view unit) const;
  csv::Reading append_word(std::string_view word, EventMembers& members);
  csv::Reading set_aside(std::string_view word, EventMembers& members) const;

  FieldRule rule_;
  double hours_ = 0;
  FieldType type_;
  bool is_reading_;
  csv::NumberColumn numbers_;
  std::string opening_, number_;  // ,"name":
  bool has_numbers_ = false, has_written_word_ = false, has_changed_ = false;
};

}  // namespace edgelog::ops::importing
