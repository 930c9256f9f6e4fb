#pragma once
// What the name of a column says about it. Letter case, spaces and punctuation do not matter.
#include <string>
#include <string_view>

namespace edgelog::ops::importing {

inline constexpr std::string_view row_label_column = "_row";

// "Card No." becomes card_no. Letters beyond ASCII stay.
std::string plain_name(std::string_view column);

bool is_time_name(std::string_view column);
// The higher, the more surely the column names devices. 0: nothing suggests it.
std::size_t device_rank(std::string_view column);
// It names what is measured, such as "Temperature (C)", and not where.
bool is_quantity_name(std::string_view column);
bool is_secret_name(std::string_view column);

enum class FieldType : unsigned char { any, text, number, boolean };
// By docs/event-model.md. Beyond that model, the names of identifiers are text.
FieldType type_of_field(std::string_view field);

}  // namespace edgelog::ops::importing
