#include "connect/worker/lake_services.h"

#include <fmt/ranges.h>

#include "common/text/host.h"
#include "lake/catalog/service.h"
#include "lake/catalog/survey.h"

namespace edgelog::connect {

void LakeServices::add_connectors(const ConnectConfig& config, http::Readiness& readiness, Connectors& connectors) {
  const rdkafka::KafkaSettings kafka{config.brokers, config.kafka, "edgelog-connect"};
  for (const lake::Settings& lake : config.lakes) {
    const auto found = config.catalogs.find(lake.name);
    const auto served = found == config.catalogs.end() ? std::nullopt : std::optional(found->second);
    const auto publish = [&latest = surveys_.emplace_back()](std::string json) { latest.store(std::move(json)); };
    const auto survey = [&lake, served, kafka, publish](Report& report, const std::atomic<bool>& stop) {
      return catalog::survey(lake, served, kafka, publish, report, stop);
    };
    connectors.push_back(std::make_unique<Connector>("survey", lake.name + ".sites", "edgelog.fleet", lake.store.url,
                                                     survey, readiness));
    if (!served) continue;
    const auto serve = [&lake, kafka, settings = *served](Report& report, const std::atomic<bool>& stop) {
      return catalog::serve(settings, lake, kafka, report, stop);
    };
    connectors.push_back(std::make_unique<Connector>("catalog", lake.name + ".catalog", lake.store.url,
                                                     text::host_and_port(served->listen.host, served->listen.port),
                                                     serve, readiness));
  }
}

std::string LakeServices::json() const {
  std::vector<std::string> lakes;
  for (const auto& survey : surveys_)
    if (std::string latest = survey.load(); !latest.empty()) lakes.push_back(std::move(latest));
  return fmt::format("{{\"lakes\":[{}]}}\n", fmt::join(lakes, ","));
}

}  // namespace edgelog::connect
