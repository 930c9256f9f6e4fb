#include "ops/adapters/erasing_login.h"

#include <fmt/core.h>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

Status check_login_obeys_erasures(std::string_view job,
                                  const std::vector<std::pair<std::string, std::string>>& properties) {
  const auto security = io::read_kafka_security(properties);
  if (security) return Ok{};
  return Error{Code::invalid,
               fmt::format("{}. With this login, {} could not obey `edgelog erase`: use SCRAM, PLAIN or a client "
                           "certificate",
                           security.error().what, job)};
}

}  // namespace edgelog::ops
