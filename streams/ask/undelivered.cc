#include "streams/ask/undelivered.h"

#include <fmt/format.h>
#include <algorithm>
#include <span>
#include "common/fleet/completeness.h"
#include "common/fleet/records.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"

namespace edgelog::streams {
namespace {

// An idle site proves its deliveries only with its heartbeats, so every site trails the present by up to this much.
constexpr Millis heartbeat_lag = 17 * 60'000;
constexpr std::size_t sites_named_max = 10;

Status read_whole_topic(const Question& question, KafkaReader& reader, std::string_view topic, const Scan::Take& take) {
  const auto places = reader.partitions(std::string(topic));
  if (!places) return places.error().code == Code::not_found ? Status(Ok{}) : places.error();
  auto scan = Scan::since(reader, *places, no_time);
  if (!scan) return scan.error();
  scan->set_timeout(milliseconds(question.kafka.request_ms));
  const std::atomic<bool> stop{false};
  return scan->finish(take, stop);
}

Status read_claims(const Question& question, KafkaReader& reader, fleet::Completeness& completeness) {
  TRY(read_whole_topic(question, reader, fleet::sites_topic, [&](const Record& record) -> Status {
    completeness.take_site_record(record.key.value_or(""), record.value);
    return Ok{};
  }));
  return read_whole_topic(question, reader, uplink::fleet_topic, [&](const Record& record) -> Status {
    if (record.key) completeness.take(*record.key, record.value);
    return Ok{};
  });
}

}  // namespace

std::string undelivered_sites(const Question& question, const std::vector<std::string>& topics, KafkaReader& reader) {
  fleet::Completeness completeness(topics);
  if (const Status status = read_claims(question, reader, completeness); !status)
    return "it is unknown whether all sites have delivered this period: " +
           (status.error().code == Code::denied
                ? fmt::format("this login may not read {} and {}", fleet::sites_topic, uplink::fleet_topic)
                : status.error().what);
  std::vector<fleet::SiteRow> sites = fleet::site_rows(completeness.claims());
  const Millis end = std::min(question.to.value_or(end_of_time), question.asked_at);
  std::erase_if(sites, [&](const fleet::SiteRow& site) { return site.until.value() >= end; });
  // Those that merely trail the present would hide the one that is cut off.
  const auto trails = [&](const fleet::SiteRow& site) {
    return site.until.value() >= question.asked_at - heartbeat_lag && site.waits_for == fleet::waits_for_heartbeat;
  };
  if (end == question.asked_at) std::erase_if(sites, trails);
  if (sites.empty()) return {};
  std::ranges::stable_sort(sites, {}, [](const fleet::SiteRow& site) { return site.until.value(); });
  std::vector<std::string> named;
  for (const fleet::SiteRow& site : std::span(sites).first(std::min(sites.size(), sites_named_max)))
    named.push_back(
        fmt::format("{} ({})", site.site.empty() ? site.slowest_agent : site.site,
                    site.until.value() == 0 ? "nothing proved" : "complete until " + text::format_iso8601(site.until)));
  if (sites.size() > named.size()) named.push_back(fmt::format("and {} more", sites.size() - named.size()));
  return fmt::format(
      "the answer may lack events of sites that have not delivered the whole period yet: {}; `edgelog losses --site "
      "NAME` says why",
      fmt::join(named, ", "));
}

}  // namespace edgelog::streams
