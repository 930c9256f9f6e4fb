#pragma once
// The tags of fields. A question takes its columns and their types from the events of all sites. So that it need not
// read them all, a batch is tagged if a field has a form there that it has not had in the offsets just before.
#include <cstdint>
#include <string_view>

#include "common/json/reader.h"
#include "common/sites/selection.h"

namespace edgelog::sites {

// A form is new unless one of so many offsets before its record has it.
inline constexpr std::int64_t form_memory_offsets = 2'048;

// All that a value contributes to the type of its field.
enum class Form : unsigned char {
  null,
  boolean,
  nested,
  whole,
  fraction,
  wide,         // a whole number that a double may round
  huge,         // one beyond 64 bits
  numeral,      // a text that spells a plain number
  code,         // any other text with a digit
  placeholder,  // a text such as "unavailable"
  word,         // any other text
};
inline constexpr std::size_t form_count = static_cast<std::size_t>(Form::word) + 1;

// Brokers and readers must agree on it. So a change, also of text::stands_for_no_reading(), needs new versions of the
// index and of the rack.
Form form_of(const json::Field& field);

// A batch with a new form has the first tag and those of its fields with new forms, or else the second.
inline constexpr Tag any_field_tag = 0, many_fields_tag = 16;
// It ignores case, as SQL does.
Tag field_tag(std::string_view name);

}  // namespace edgelog::sites
