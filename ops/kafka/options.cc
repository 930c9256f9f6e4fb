#include "ops/kafka/options.h"

#include <fmt/ranges.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "common/config/kafka.h"
#include "common/config/quantity.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops {
namespace {

constexpr const char* local_login_file = "/etc/edgelog/client.toml";
constexpr const char* local_broker_file = "/etc/edgelog/broker.toml";

std::string or_environment(const std::string& given, const char* variable) {
  const char* value = std::getenv(variable);
  return given.empty() && value ? value : given;
}

// Empty if there is none.
Result<std::string> find_local_login() {
  std::error_code ignored;
  if (!std::filesystem::exists(local_login_file, ignored)) return std::string();
  if (std::ifstream(local_login_file)) return std::string(local_login_file);
  return Error{Code::invalid,
               fmt::format("cannot read {}: run with sudo, join the group edgelog-admin, or give --kafka-config",
                           local_login_file)};
}

// Empty if there is none.
Result<std::string> find_login_file(const ClusterSettings& settings) {
  const std::string file = or_environment(settings.kafka_config, "EDGELOG_KAFKA_CONFIG");
  const bool local =
      settings.local_login && file.empty() && or_environment(settings.brokers, "EDGELOG_BROKERS").empty();
  return local ? find_local_login() : file;
}

std::string list_in(const std::string& file, const char* key) {
  const auto document = config::Document::from_file(file);
  return document ? fmt::format("{}", fmt::join(document->root().texts(key, {}), ",")) : "";
}

}  // namespace

Result<std::vector<Address>> parse_addresses(std::string_view setting, std::string_view list) {
  std::vector<Address> addresses;
  while (!list.empty()) {
    const std::string_view first = text::take_until(list, ',');
    const auto endpoint = config::parse_endpoint(text::trim(first));
    if (!endpoint)
      return Error{Code::invalid, fmt::format("{}: expected {}, got \"{}\"", setting, endpoint.error().what, first)};
    addresses.push_back({endpoint->host, endpoint->port});
  }
  return addresses;
}

Result<std::string> login_file(const ClusterSettings& settings) { return find_login_file(settings); }

Result<std::vector<Address>> registered_workers(const ClusterSettings& settings) {
  const auto file = TAKE(find_login_file(settings));
  return parse_addresses(file + ": workers", file.empty() ? "" : list_in(file, "workers"));
}

bool names_a_log(const ClusterSettings& settings) {
  const auto file = find_login_file(settings);
  return !file || !file->empty() || !or_environment(settings.brokers, "EDGELOG_BROKERS").empty();
}

std::string connection_advice(const ClusterSettings& settings) {
  const auto found = find_login_file(settings);
  const std::string file = found ? *found : "";
  std::string address = "the address is the default, so give --brokers";
  if (!settings.brokers.empty())
    address = "the address is from --brokers";
  else if (!or_environment("", "EDGELOG_BROKERS").empty())
    address = "the address is from EDGELOG_BROKERS";
  else if (!file.empty() && !list_in(file, "brokers").empty())
    address = "the address is from " + file;
  if (std::error_code ignored; file == local_login_file && std::filesystem::exists(local_broker_file, ignored))
    return address + "; if this server's broker is down, `sudo journalctl -u edgelog-broker -n 20` says why";
  return address + (file.empty() ? "; for TLS and a login, give --kafka-config" : "; the login is from " + file);
}

Result<ClusterOptions> cluster_options(const ClusterSettings& settings) {
  std::string brokers = or_environment(settings.brokers, "EDGELOG_BROKERS");
  const auto file = TAKE(find_login_file(settings));
  config::KafkaProperties properties;
  if (!file.empty()) {
    if (const Status read = config::read_kafka_file(file, properties); !read)
      return Error{Code::invalid, read.error().what};
    if (brokers.empty()) brokers = list_in(file, "brokers");
  }
  const auto addresses = TAKE(parse_addresses("brokers", brokers.empty() ? "127.0.0.1:9092" : brokers));
  const auto security = TAKE(io::read_kafka_security(properties));
  return ClusterOptions{addresses, settings.timeout, security};
}

}  // namespace edgelog::ops
