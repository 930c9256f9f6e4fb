#include "cli/fleet/field_uses.h"

#include "ops/kafka/follower.h"
#include "ops/model/announcements.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops::cli {
namespace {

using TopicFields = std::set<std::pair<std::string, std::string>>;

TopicFields fields_of_worker(json::Reader& reader, std::string_view announcement) {
  TopicFields fields;
  for (const json::Object& query : Object::parse(reader, announcement).objects("queries"))
    for (const json::Object& input : query.objects("fields"))
      for (const json::Value& name : input.array("names")) fields.emplace(input.text("topic"), name.text);
  return fields;
}

bool may_cover_site(const DeviceRule& rule, const std::string& site) {
  const std::string_view start = std::string_view(rule.devices).substr(0, rule.devices.find('*'));
  return is_key_of(site, start) || (start.size() < rule.devices.size() && site.starts_with(start));
}

TopicFields fields_for_site(const FieldUses& uses, const std::string& site) {
  TopicFields fields = uses.of_queries;
  for (const DeviceRule& rule : uses.rules) {
    if (rule.alarm == DeviceRule::no_alarm || !may_cover_site(rule, site)) continue;
    if (rule.is_for_doors())
      fields.insert({{"*", DeviceRule::open_field}, {"*", "event"}});
    else  // A sensor's name comes before the field's.
      fields.emplace("*", rule.field.substr(rule.field.rfind('/') + 1));
  }
  return fields;
}

fleet::Bundle with_fields(fleet::Bundle bundle, const TopicFields& fields) {
  bundle.needed_fields.assign(fields.begin(), fields.end());
  return bundle;
}

}  // namespace

Result<FieldUses> read_field_uses(Cluster& cluster) {
  json::Reader reader;
  Rules rules;
  std::map<std::string, TopicFields> by_worker;
  const Reader::Visit visit = [&](const EventView& record) {
    if (record.key().starts_with(rule_prefix)) rules.read(reader, record);
    if (record.key().starts_with("streams/"))
      by_worker[std::string(record.key())] = fields_of_worker(reader, record.value());
    return true;
  };
  for (const char* topic : {devices_topic, workers_topic}) {
    Follower follower(cluster, topic);
    TRY(cluster.retrying([&] { return follower.read_on(visit); }));
  }
  FieldUses uses;
  for (auto& [worker, fields] : by_worker) uses.of_queries.merge(fields);
  for (const auto& [key, entry] : rules.all()) uses.rules.push_back(entry.rule);
  return uses;
}

std::vector<PlannedSite> with_needed_fields(std::vector<PlannedSite> sites, const FieldUses& uses, const SiteLog& log) {
  using Shared = std::shared_ptr<const fleet::Bundle>;
  std::map<std::pair<Shared, TopicFields>, Shared> made;
  for (PlannedSite& site : sites) {
    const Agent* const agent = find_named(log.snapshot().agents, site.row.agent);
    if (!site.bundle || agent == nullptr) continue;
    const auto [entry, is_new] = made.try_emplace({site.bundle, fields_for_site(uses, agent->site())});
    if (is_new) entry->second = std::make_shared<const fleet::Bundle>(with_fields(*site.bundle, entry->first.second));
    site.bundle = entry->second;
  }
  return sites;
}

}  // namespace edgelog::ops::cli
