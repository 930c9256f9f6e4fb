#pragma once
// An event's value, written from a payload as an event rule says. Pure.
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

struct ValueFault {
  std::string_view reason;  // static text; empty: none
  std::string_view field;
};

// `told`: fields that a header has already; `rest` leaves them out.
ValueFault write_value(const EventRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                       std::string& value);

// One field of a payload as an event of its own.
struct Reading {
  std::string_view name;    // continues the key
  std::string_view stream;  // empty: the rule's
  std::string value;
};

// For a rule with Others::apart: first the fields that it names, then all others.
std::vector<Reading> readings_of(const EventRule& rule, const Template::Inputs& inputs,
                                 const std::vector<std::string>& told);

}  // namespace edgelog::agent
