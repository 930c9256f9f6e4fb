#pragma once
// A server's certificate usually has another name for it than the address of its plain port.
#include <string>

namespace edgelog::agent {

// The two names have a common address, or both are this machine. It blocks while it resolves them.
bool is_same_machine(const std::string& host, const std::string& other);

}  // namespace edgelog::agent
