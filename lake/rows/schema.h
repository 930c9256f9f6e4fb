#pragma once
// Decides which column takes a value of a JSON field. Columns are added and never retyped, so a field's second type
// gets a sibling, such as temperature_c_text. One thread.
#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lake/rows/sender.h"

namespace edgelog::lake {

inline constexpr std::size_t field_columns_max = 500, nested_columns_max = 500;

class Schema {
 public:
  // The columns of one field, by their type. 0 stands for none, since the first column is a fixed one.
  struct Field {
    std::array<std::uint32_t, 7> columns{};
    std::optional<Type> declared;
    bool name_is_free = false;  // So far it has only a sibling, for texts such as "unavailable".
    std::uint32_t column(Type type) const { return columns[static_cast<std::size_t>(type)]; }
  };

  // `columns` begin with the fixed ones. `declared` applies to fields that have no column of another type yet.
  // The columns for the device's time and for the headers are appended if they are missing.
  Schema(const Columns& columns, const std::map<std::string, Type>& declared);

  const Columns& columns() const { return columns_; }
  std::uint32_t device_time_column() const { return device_time_; }
  std::uint32_t headers_column() const { return headers_; }
  // The column of sender.h. The first call appends it if it is missing.
  std::size_t producer_column();
  // The fields whose declared type came too late.
  const std::vector<std::string>& undeclared() const { return undeclared_; }

  // Only fields that have a column, or are declared, have an index. A right `guess` saves the search.
  std::optional<std::uint32_t> index_of(std::string_view name, std::uint32_t guess = 0) const {
    return names_.has_at(guess, name) ? guess : names_.find(name);
  }
  const Field& field(std::uint32_t index) const { return fields_[index]; }
  std::size_t field_count() const { return fields_.size(); }

  // Adds a column if it has to. Returns 0 if the table is full, or readers could not use the name.
  std::uint32_t column_for(std::string_view name, Type type);
  // The same for the text of a new field that stands for no reading. It leaves the field's own name free.
  std::uint32_t column_for_placeholder(std::string_view name);
  // Gives the free name to a field that has turned out to hold texts. Its sibling keeps the earlier placeholders.
  void settle_as_text(std::string_view name);
  // The column that repeats a nested number or boolean, or 0.
  std::uint32_t nested_column_for(std::string_view path, Type type);

 private:
  std::uint32_t add(const Column& column);
  std::uint32_t add_own(std::string name, Type type, std::string_view path = {});
  Field& entry(std::string_view name);
  void append(const Column& column);
  std::optional<std::string> free_name(std::string_view field, Type type) const;

  Columns columns_;
  Dictionary names_;
  std::vector<Field> fields_;                     // By the index in names_.
  std::map<std::string, std::size_t> by_folded_;  // Readers compare names without regard to case.
  Dictionary paths_;
  std::vector<Field> nested_;  // By the index in paths_.
  std::size_t field_columns_ = 0, nested_columns_ = 0;
  std::uint32_t device_time_ = 0, headers_ = 0;
  std::size_t producer_ = no_column;
  std::vector<std::string> undeclared_;
};

}  // namespace edgelog::lake
