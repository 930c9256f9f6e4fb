#include "streams/ask/form.h"

#include <algorithm>

#include "common/text/readings.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t exact_digits_max = 15;

Form form_of_number(std::string_view number) {
  if (std::ranges::any_of(number, [](char c) { return c == '.' || c == 'e' || c == 'E'; })) return Form::fraction;
  if (number.size() <= exact_digits_max) return Form::whole;
  return text::to_number<std::int64_t>(number) ? Form::wide : Form::huge;
}

Form form_of_text(std::string_view name, std::string_view value) {
  if (std::ranges::any_of(value, text::is_digit))
    return value.size() <= exact_digits_max && text::is_json_number(value) ? Form::numeral : Form::code;
  return text::stands_for_no_reading(name, value) ? Form::placeholder : Form::word;
}

}  // namespace

Form form_of(const json::Field& field) {
  switch (field.value.kind) {
    case json::Kind::number: return form_of_number(field.value.raw);
    case json::Kind::string: return form_of_text(field.name, field.value.text);
    case json::Kind::boolean: return Form::boolean;
    case json::Kind::nested: return Form::nested;
    case json::Kind::null: break;
  }
  return Form::null;
}

}  // namespace edgelog::streams
