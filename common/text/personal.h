#pragma once
// The one definition of a personal field, for the messages of `edgelog watch` and the results of queries.
#include <algorithm>
#include <string>
#include <string_view>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::text {

inline constexpr std::string_view personal_words[] = {"person",     "name",  "card",     "user",   "auth_id",
                                                      "code_id",    "badge", "employee", "holder", "visitor",
                                                      "credential", "rfid",  "mail",     "phone"};

// A query's result with this header may name a person in its key and its texts. With the second value, its numbers may
// too.
inline constexpr const char *personal_header = "edgelog.personal", *personal_texts = "1", *personal_numbers = "2";

// Whether a field with this name may say who somebody is.
inline bool is_personal_name(std::string_view field) {
  const std::string name = lower_case(field);
  return std::ranges::any_of(personal_words,
                             [&](std::string_view word) { return name.find(word) != std::string::npos; });
}

}  // namespace edgelog::text
