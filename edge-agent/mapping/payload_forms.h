#pragma once
// Payloads that are not JSON, written as JSON. Pure.
#include <string>
#include <string_view>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// {"bytes":3,"base64":"YWJj"}
std::string binary_as_json(Bytes payload);
// "3,0,front" as an object with the rule's `columns`. Values beyond them are named column_4 and so on.
std::string columns_as_json(const TopicRule& rule, std::string_view payload);
// Whether the rule gives `field` the kind "string", and no other kind.
bool calls_it_a_string(const TopicRule& rule, std::string_view field);
// Whether the rule is for bare values and follows the event model, in which any text is a state.
bool keeps_text(const TopicRule& rule);

}  // namespace edgelog::agent
