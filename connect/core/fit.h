#pragma once
// Whether a JSON value fits a column, and how it is written there. Nothing is guessed: what would change its meaning
// is a misfit, and the caller keeps the original.
#include <optional>
#include <string_view>

#include "connect/core/row.h"

namespace edgelog::connect {

enum class Fits : unsigned char { no, rounded, yes };

// The text to write, which lives as long as `value` or for ever; nothing: it does not fit. `value` is not null.
std::optional<std::string_view> fit(const Column& column, const Value& value);

// Whether the column keeps fewer digits than a value that fits it has, as numeric(4, 1) does with 21.45.
bool is_rounded(const Column& column, const Value& value);

// Whether the cell of a value that fits could pass for another value. The flats "2.1" and "2.10" are one in a column of
// numbers, the number 2.10 looks like the second in a column of texts, and 1 becomes true.
bool hides_kind(const Column& column, const Value& value);

// Values of PostgreSQL that JSON can only write as strings.
bool is_special_value(Type type, std::string_view text);

// The type of a new column, by the first value seen: a number is float64, an object or array json.
Type type_of(Json kind);

// Whether a double keeps all digits of a JSON number: "21.50" and "0.1" yes, "9007199254740993" no.
bool double_keeps(std::string_view number);

}  // namespace edgelog::connect
