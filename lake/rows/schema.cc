#include "lake/rows/schema.h"

#include <utf8proc.h>

#include <algorithm>

#include "common/text/utf8.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t column_name_max = 128;

// Iceberg and Arrow give these names to columns of their own; the first is the table's partition field.
constexpr std::array<std::string_view, 12> reserved_names{"event_time_month",
                                                          "_file",
                                                          "_pos",
                                                          "_deleted",
                                                          "_spec_id",
                                                          "_partition",
                                                          "_row_id",
                                                          "_last_updated_sequence_number",
                                                          "__filename",
                                                          "__fragment_index",
                                                          "__batch_index",
                                                          "__last_in_fragment"};

// Going through upper case joins the letters that have two lower cases, such as sigma.
std::string folded_name(std::string_view name) {
  constexpr char32_t dot_above = 0x307;  // Java and Python add it when they lower the Turkish dotted I.
  std::string folded;
  while (!name.empty()) {
    const char32_t letter = text::take_character(name);
    const auto lower = utf8proc_tolower(utf8proc_toupper(static_cast<utf8proc_int32_t>(letter)));
    if (letter != dot_above) text::append_utf8(folded, static_cast<char32_t>(lower));
  }
  return folded;
}

std::string_view sibling_suffix(Type type) {
  switch (type) {
    case Type::boolean: return "_boolean";
    case Type::integer: return "_long";
    case Type::number: return "_number";
    case Type::json: return "_json";
    default: return "_text";
  }
}

bool has_control_character(std::string_view name) {
  return std::ranges::any_of(name, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; });
}

}  // namespace

Schema::Schema(const Columns& columns, const std::map<std::string, Type>& declared) {
  for (const Column& column : columns) append(column);
  if (device_time_ == 0) device_time_ = add_own("device_time", Type::time);
  if (headers_ == 0) headers_ = add_own("kafka_headers", Type::json);
  for (const auto& [name, type] : declared) {
    Field& field = entry(name);
    if (field.column(type) != 0 || field.columns == Field{}.columns)
      field.declared = type;
    else
      undeclared_.push_back(name);
  }
}

Schema::Field& Schema::entry(std::string_view name) {
  const std::uint32_t index = names_.add(name);
  if (index == fields_.size()) fields_.emplace_back();
  return fields_[index];
}

void Schema::append(const Column& column) {
  const auto index = static_cast<std::uint32_t>(columns_.size());
  columns_.push_back(column);
  if (column.dropped()) return;
  by_folded_[folded_name(column.name)] = index;
  if (column.field.empty()) {
    if (index >= fixed::count) (column.type == Type::time ? device_time_ : headers_) = index;
  } else if (column.nested) {
    const std::uint32_t path = paths_.add(column.field);
    nested_.resize(paths_.size());
    nested_[path].columns[static_cast<std::size_t>(column.type)] = index;
    ++nested_columns_;
  } else {
    Field& field = entry(column.field);
    field.name_is_free = column.type == Type::text && column.name.size() > column.field.size() &&
                         free_name(column.field, Type::text).value_or("").size() == column.field.size();
    field.columns[static_cast<std::size_t>(column.type)] = index;
    ++field_columns_;
  }
}

std::uint32_t Schema::add(const Column& column) {
  append(column);
  return static_cast<std::uint32_t>(columns_.size() - 1);
}

// In a table that began without this column, a field may have the name.
std::uint32_t Schema::add_own(std::string name, Type type, std::string_view path) {
  while (by_folded_.contains(name)) name.insert(0, "edgelog_");
  return add({name, type, std::string(path), !path.empty()});
}

std::size_t Schema::producer_column() {
  if (producer_ == no_column) producer_ = producer_column_in(columns_);
  if (producer_ == no_column) producer_ = add_own("kafka_producer_id", Type::integer, producer_path);
  return producer_;
}

std::optional<std::string> Schema::free_name(std::string_view field, Type type) const {
  if (field.empty() || field.size() > column_name_max || has_control_character(field)) return std::nullopt;
  std::string name(field);
  std::ranges::replace(name, '.', '_');  // Readers take a dot for a step into a nested field.
  std::string folded = folded_name(name);
  const auto taken = by_folded_.find(folded);
  if (taken == by_folded_.end() && std::ranges::find(reserved_names, folded) == reserved_names.end()) return name;
  if (taken != by_folded_.end()) {
    const Column& holder = columns_[taken->second];
    const bool differ_only_in_case = holder.field != field && folded_name(holder.field) == folded_name(field);
    if (differ_only_in_case) return std::nullopt;
  }
  if (by_folded_.contains(folded.append(sibling_suffix(type)))) return std::nullopt;
  return name.append(sibling_suffix(type));
}

std::uint32_t Schema::column_for(std::string_view name, Type type) {
  if (const auto index = index_of(name)) {
    // The declared type gets the field's own name, whichever value comes first.
    const std::optional<Type> declared = fields_[*index].declared;
    if (declared && *declared != type) column_for(name, *declared);
    if (const std::uint32_t column = fields_[*index].column(type)) return column;
  }
  const auto column_name = field_columns_ < field_columns_max ? free_name(name, type) : std::nullopt;
  return column_name ? add({*column_name, type, std::string(name)}) : 0;
}

std::uint32_t Schema::column_for_placeholder(std::string_view name) {
  const auto own_name = field_columns_ < field_columns_max ? free_name(name, Type::text) : std::nullopt;
  if (!own_name) return 0;
  const std::string sibling = *own_name + std::string(sibling_suffix(Type::text));
  const bool leaves_name = own_name->size() == name.size() && !by_folded_.contains(folded_name(sibling));
  return add({leaves_name ? sibling : *own_name, Type::text, std::string(name)});
}

void Schema::settle_as_text(std::string_view name) {
  entry(name).name_is_free = false;
  const auto own_name = field_columns_ < field_columns_max ? free_name(name, Type::text) : std::nullopt;
  if (own_name) add({*own_name, Type::text, std::string(name)});
}

std::uint32_t Schema::nested_column_for(std::string_view path, Type type) {
  if (const auto index = paths_.find(path); index && nested_[*index].column(type) != 0)
    return nested_[*index].column(type);
  const auto column_name = nested_columns_ < nested_columns_max ? free_name(path, type) : std::nullopt;
  return column_name ? add({*column_name, type, std::string(path), true}) : 0;
}

}  // namespace edgelog::lake
