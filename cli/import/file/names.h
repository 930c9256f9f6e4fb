#pragma once
// What the name of a column says about it. Letter case, spaces and punctuation do not matter.
#include <string>
#include <string_view>

namespace edgelog::ops::importing {

inline constexpr std::string_view row_label_column = "_row";

// "Card No." becomes card_no. Letters beyond ASCII stay.
std::string plain_name(std::string_view column);

// `names` has a space before and after each plain name.
bool is_one_of(std::string_view names, std::string_view column);
bool is_time_name(std::string_view column);
bool is_duration_name(std::string_view column);
// It says when a row was written or changed, which need not be when its reading was taken.
bool is_bookkeeping_name(std::string_view column);
// "Time (UTC)", but not "Time (UTC+1)", which may or may not follow summer time.
bool is_utc_name(std::string_view column);
// The higher, the more surely the column names devices. 0: nothing suggests it.
std::size_t device_rank(std::string_view column);
// It names what is measured, such as "Temperature (C)", and not where.
bool is_quantity_name(std::string_view column);
// It has the words for temperature or humidity, and otherwise only "relative" or a unit.
bool is_climate_name(std::string_view column);
bool is_remark_name(std::string_view column);
bool is_secret_name(std::string_view column);

enum class FieldType : unsigned char { any, text, number, boolean };
// By docs/reference/event-model.md. Beyond that model, the names of identifiers are text.
FieldType type_of_field(std::string_view field);

}  // namespace edgelog::ops::importing
