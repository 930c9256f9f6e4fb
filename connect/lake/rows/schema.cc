#include "connect/lake/rows/schema.h"

#include <utf8proc.h>

#include <algorithm>

#include "common/text/utf8.h"
#include "connect/lake/rows/fixed_columns.h"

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
  if (!column.field.empty())
    entry(column.field).columns[static_cast<std::size_t>(column.type)] = static_cast<std::uint32_t>(columns_.size());
  if (!column.dropped()) by_folded_[folded_name(column.name)] = columns_.size();
  columns_.push_back(column);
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
  if (by_folded_.size() >= fixed::count + field_columns_max) return 0;
  const auto column_name = free_name(name, type);
  if (!column_name) return 0;
  append({*column_name, type, std::string(name)});
  return static_cast<std::uint32_t>(columns_.size() - 1);
}

}  // namespace edgelog::lake
