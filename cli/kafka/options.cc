#include "cli/kafka/options.h"

#include <fmt/core.h>

#include <cstdlib>

#include "common/config/kafka.h"
#include "common/config/quantity.h"
#include "common/text/utf8.h"

namespace edgelog::cli {
namespace {

std::string or_environment(const std::string& given, const char* variable) {
  const char* value = std::getenv(variable);
  return given.empty() && value ? value : given;
}

}  // namespace

Result<std::vector<Address>> parse_addresses(std::string_view setting, std::string_view list) {
  std::vector<Address> addresses;
  while (!list.empty()) {
    const std::string_view first = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), first.size() + 1));
    const auto endpoint = config::parse_endpoint(text::trim(first));
    if (!endpoint) return Error{Code::invalid, fmt::format("{}: {}", setting, endpoint.error().what)};
    addresses.push_back({endpoint->host, endpoint->port});
  }
  return addresses;
}

Result<ClusterOptions> cluster_options(const ClusterSettings& settings) {
  const std::string brokers = or_environment(settings.brokers, "EDGELOG_BROKERS");
  const auto addresses = parse_addresses("brokers", brokers.empty() ? "127.0.0.1:9092" : brokers);
  if (!addresses) return addresses.error();
  config::KafkaProperties properties;
  if (const std::string file = or_environment(settings.kafka_config, "EDGELOG_KAFKA_CONFIG"); !file.empty())
    if (const Status read = config::read_kafka_file(file, properties); !read)
      return Error{Code::invalid, read.error().what};
  const auto security = io::read_kafka_security(properties);
  if (!security) return security.error();
  return ClusterOptions{*addresses, settings.timeout, *security};
}

}  // namespace edgelog::cli
