#include "streams/ask/topics.h"

#include <fmt/core.h>

#include "ops/kafka/options.h"

namespace edgelog::streams {

Result<ops::ClusterOptions> cluster_options_of(const Question& question) {
  const auto addresses = TAKE(ops::parse_addresses("brokers", question.brokers));
  const auto security = TAKE(io::read_kafka_security(question.properties));
  ops::ClusterOptions options{addresses, milliseconds(question.timeout_ms), security, true};
  options.warn = [](const std::string& line) { fmt::print(stderr, "edgelog: {}\n", line); };
  options.bulk_client_id = "edgelog-query";
  for (const auto& [name, value] : question.properties)
    if (name == "client.id") options.bulk_client_id = value;
  return options;
}

Status turn_to(ops::Cluster& cluster, const std::string& topic) {
  if (cluster.topic(topic)) return Ok{};
  TRY(cluster.retrying([&] { return cluster.refresh(topic); }));
  const auto found = cluster.topic(topic);
  if (found) return Ok{};
  return Error{found.error().code == Code::not_found ? Code::not_found : Code::denied, found.error().what};
}

}  // namespace edgelog::streams
