#include "cli/replay/site_mappings.h"

#include <fmt/core.h>

#include "cli/fleet/folder.h"
#include "common/enrol/signed.h"
#include "common/fleet/records.h"
#include "edge-agent/mappings/bundle_mapping.h"

namespace edgelog::ops::replaying {
namespace {

Result<agent::Mapping> in_zone(Result<agent::Mapping> mapping, const std::string& zone) {
  if (!mapping || zone.empty()) return mapping;
  mapping->time.zone = agent::TimeZone::load(zone);
  if (mapping->time.zone) return mapping;
  return Error{Code::invalid, fmt::format(R"(expected a time zone such as Europe/Amsterdam, got "{}")", zone)};
}

Result<agent::Mapping> read_given_mapping(const MappingChoice& choice) {
  std::string name;
  const auto bundle = TAKE(cli::bundle_of_mapping(choice.mapping, name));
  return in_zone(agent::read_bundle_mapping(bundle, name, bundle.name), choice.time_zone);
}

}  // namespace

Result<SiteMappings> SiteMappings::read(Cluster& cluster, const Snapshot& fleet, MappingChoice choice) {
  SiteMappings mappings;
  for (const Building& site : fleet.buildings)
    for (const Assignment& assignment : site.agents) mappings.sites_.emplace(assignment.agent, site.name);
  if (choice.mapping.empty()) {
    TRY(mappings.read_bundles(cluster));
  } else {
    auto given = read_given_mapping(choice);
    if (!given) return Error{Code::invalid, given.error().what};
    mappings.given_ = std::move(*given);
  }
  mappings.choice_ = std::move(choice);
  return mappings;
}

// An order counts once its site has applied it, since the site has then checked its signature and tried it.
Status SiteMappings::read_bundles(Cluster& cluster) {
  std::map<std::string, std::string> running;
  const Reader::Visit visit = [&](const EventView& record) {
    const auto key = fleet::parse_key(record.key());
    if (key && key->kind == fleet::Kind::report)
      running[key->agent] =
          fleet::decode_report_record(record.value()).value_or(fleet::ReportRecord{}).report.running.digest;
    if (!key || key->kind != fleet::Kind::order) return true;
    if (auto order = fleet::decode_order(enrol::unverified_document(record.value())))
      bundles_[key->agent] = std::move(order->bundle);
    return true;
  };
  Follower follower(cluster, std::string(fleet::sites_topic));
  TRY(cluster.retrying([&] { return follower.read_on(visit); }));
  std::erase_if(bundles_, [&](const auto& entry) { return entry.second.digest() != running[entry.first]; });
  return Ok{};
}

Result<std::string> SiteMappings::site_of(const Letter& letter) const {
  if (!is_agent_producer_id(letter.producer) || sender_of(letter.producer) != sender_named(letter.agent))
    return Error{Code::denied, "its agent has not written it"};
  std::string site;
  for (auto [each, end] = sites_.equal_range(letter.agent); each != end; ++each)
    if (is_key_of(each->second, letter.key) && each->second.size() > site.size()) site = each->second;
  if (site.empty()) return Error{Code::denied, "its agent is not on record for the site in its key"};
  return site;
}

Result<agent::Mapping> SiteMappings::mapping_in_bundle(const Letter& letter) const {
  const Error unknown_mapping{Code::not_found, "no applied bundle names the mapping of its input; give --mapping"};
  const auto bundle = bundles_.find(letter.agent);
  if (bundle == bundles_.end()) return unknown_mapping;
  const auto settings = TAKE(fleet::read_bundle(bundle->second, bundle->second.name));
  const auto input = std::ranges::find(settings.inputs, letter.input, &fleet::BundleInput::name);
  if (input == settings.inputs.end() || !input->mapping) return unknown_mapping;
  return in_zone(agent::read_bundle_mapping(bundle->second, *input->mapping, bundle->second.name),
                 choice_.time_zone.empty() ? input->time_zone.value_or("") : choice_.time_zone);
}

Result<agent::Mapping> SiteMappings::mapping_of(const Letter& letter) const {
  return given_ ? Result<agent::Mapping>(*given_) : mapping_in_bundle(letter);
}

}  // namespace edgelog::ops::replaying
