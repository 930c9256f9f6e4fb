#include "streams/ask/undelivered.h"

#include <fmt/format.h>
#include <algorithm>
#include <span>
#include "common/fleet/completeness.h"
#include "common/fleet/coverage_page.h"
#include "common/fleet/records.h"
#include "common/text/iso8601.h"
#include "common/uplink/names.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "streams/ask/topics.h"

namespace edgelog::streams {
namespace {

// An idle site proves its deliveries only with its heartbeats, so every site trails the present by up to this much.
constexpr Millis heartbeat_lag = 17 * 60'000;
constexpr std::size_t sites_named_max = 10;

using TakeClaim = std::function<void(std::string_view key, std::optional<std::string_view> value)>;

Status read_whole_topic(ops::Cluster& cluster, std::string_view name, const TakeClaim& take) {
  const std::string topic(name);
  if (const Status found = turn_to(cluster, topic); !found) return found.error().code == Code::not_found ? Ok{} : found;
  auto ranges = TAKE(ops::ranges_since(cluster, topic, ops::at_start));
  const ops::Reader::Visit visit = [&](const ops::EventView& view) {
    if (view.record.key) take(view.key(), view.record.value ? std::optional(view.value()) : std::nullopt);
    return true;
  };
  ops::Reader reader(cluster);
  for (ops::Range& range : ranges)
    while (range.size() > 0) TRY(reader.read_retrying(topic, range, visit));
  return Ok{};
}

bool is_asked_for(const std::vector<Scope>& asked_for, std::string_view site) {
  return std::ranges::any_of(asked_for, [&](const Scope& of_topic) { return of_topic.sites.meets(site); });
}

// Empty unless the heartbeat names a site once, and without an escape.
std::string_view plain_site_in(std::string_view heartbeat) {
  constexpr std::string_view member = R"("site":")";
  const std::size_t at = heartbeat.find(member);
  if (at == std::string_view::npos) return {};
  const std::string_view rest = heartbeat.substr(at + member.size()), site = rest.substr(0, rest.find('"'));
  return rest.find(member) == std::string_view::npos && site.find('\\') == std::string_view::npos ? site : "";
}

// Parsing the whole fleet's heartbeats and reports would cost more than one site's events. So a first pass finds the
// agents whose last heartbeat names another site.
Status read_claims(ops::Cluster& cluster, const std::vector<Scope>& asked_for, fleet::Completeness& completeness) {
  std::set<std::string, std::less<>> elsewhere;
  const TakeClaim place_agent = [&](std::string_view agent, std::optional<std::string_view> value) {
    if (const std::string_view site = plain_site_in(value.value_or("")); site.empty() || is_asked_for(asked_for, site))
      elsewhere.erase(std::string(agent));
    else
      elsewhere.emplace(agent);
  };
  if (std::ranges::none_of(asked_for, [](const Scope& of_topic) { return of_topic.sites.names.empty(); }))
    TRY(read_whole_topic(cluster, uplink::fleet_topic, place_agent));
  TRY(read_whole_topic(cluster, fleet::sites_topic, [&](std::string_view key, std::optional<std::string_view> value) {
    const auto record = fleet::parse_key(key);
    const auto page = fleet::parse_page_key(key);
    if (!(record && elsewhere.contains(record->agent)) && !(page && elsewhere.contains(page->agent)))
      completeness.take_site_record(key, value);
  }));
  return read_whole_topic(cluster, uplink::fleet_topic,
                          [&](std::string_view agent, std::optional<std::string_view> value) {
                            if (!elsewhere.contains(agent)) completeness.take(agent, value);
                          });
}

}  // namespace

std::string undelivered_sites(const Question& question, const std::vector<std::string>& topics,
                              const std::vector<Scope>& asked_for, ops::Cluster& cluster) {
  fleet::Completeness completeness(topics);
  if (const Status status = read_claims(cluster, asked_for, completeness); !status)
    return "it is unknown whether all sites have delivered this period: " +
           (status.error().code == Code::denied
                ? fmt::format("this login may not read {} and {}", fleet::sites_topic, uplink::fleet_topic)
                : status.error().what);
  std::vector<fleet::SiteRow> sites = fleet::site_rows(completeness.claims());
  std::erase_if(sites, [&](const fleet::SiteRow& site) { return !is_asked_for(asked_for, site.site); });
  Millis end = no_time;
  for (const Scope& scope : asked_for) end = std::max(end, std::min(scope.times.to, question.asked_at));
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
    named.push_back(fmt::format(
        "{} ({})", site.site.empty() ? site.slowest_agent : site.site,
        site.until.value() == 0 ? "nothing confirmed yet" : "complete until " + text::format_iso8601(site.until)));
  if (sites.size() > named.size()) named.push_back(fmt::format("and {} more", sites.size() - named.size()));
  return fmt::format(
      "the answer may lack events of sites that have not delivered the whole period yet: {}; `edgelog losses --site "
      "NAME` says why",
      fmt::join(named, ", "));
}

}  // namespace edgelog::streams
