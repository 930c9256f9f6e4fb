#pragma once
// Checks the access list and the passwords that an operator may edit. When Mosquitto meets a bad line during a reload,
// it goes on without any rules, so it only gets what these functions return. Pure.
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::enrol {

// Both return the entries as Mosquitto spells them, without comments. They accept what editors add: a byte order mark,
// CRLF, tabs and indentation. Code::invalid: "PATH:LINE: what was expected".
Result<std::string> checked_rules(std::string_view acl, std::string_view path);
Result<std::string> checked_passwords(std::string_view passwd, std::string_view path);

// The entries that checked_passwords() would accept.
std::string usable_passwords(std::string_view passwd);

}  // namespace edgelog::enrol
