#include "ops/adapters/worker_login.h"

#include <fmt/ranges.h>

#include "ops/kafka/options.h"

namespace edgelog::ops {

Result<ClusterOptions> worker_login(const std::vector<std::string>& brokers,
                                    const std::vector<std::pair<std::string, std::string>>& properties,
                                    Duration timeout) {
  const auto addresses = TAKE(parse_addresses("brokers", fmt::format("{}", fmt::join(brokers, ","))));
  if (addresses.empty()) return Error{Code::invalid, "brokers: expected at least one"};
  const auto security = TAKE(io::read_kafka_security(properties));
  return ClusterOptions{addresses, timeout, security};
}

}  // namespace edgelog::ops
