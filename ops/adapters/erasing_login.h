#pragma once
// Sinks and queries read events with librdkafka, but learn of erasures and replays with our own client.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops {

// Code::invalid for a login that only librdkafka knows. `job` is the subject of the message, such as "a sink".
Status check_login_obeys_erasures(std::string_view job,
                                  const std::vector<std::pair<std::string, std::string>>& properties);

}  // namespace edgelog::ops
