#pragma once
// Reads a page from the admin port of another program of ours.
#include <cstdint>
#include <string>

#include "common/base/result.h"
#include "common/base/time.h"

namespace edgelog::http {

// The body of a GET over plain HTTP, if the status is 200 and it has at most 4 MiB. `timeout` applies to each step.
Result<std::string> fetch(const std::string& host, std::uint16_t port, const std::string& path, Duration timeout);

}  // namespace edgelog::http
