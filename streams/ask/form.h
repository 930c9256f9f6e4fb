#pragma once
// The forms of values, from which a question chooses the types of its fields.
#include "common/json/reader.h"

namespace edgelog::streams {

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

Form form_of(const json::Field& field);

// A set of forms has a bit for each.
constexpr unsigned bits_of(auto... forms) { return ((1U << static_cast<unsigned>(forms)) | ...); }
constexpr bool has_number(unsigned forms) {
  return (forms & bits_of(Form::whole, Form::fraction, Form::wide, Form::numeral)) != 0;
}

}  // namespace edgelog::streams
