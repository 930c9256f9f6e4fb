#include "cli/kafka/sites.h"

#include "cli/kafka/follower.h"
#include "cli/kafka/table_writer.h"
#include "cli/kafka/users.h"
#include "common/wire/describe_acls.h"

namespace edgelog::cli {

SiteRegister read_sites(Cluster& cluster) {
  SiteRegister sites;
  json::Reader reader;
  std::ignore = Follower(cluster, watch_topic).read_on([&](const EventView& record) {
    sites.add(reader, record);
    return true;
  });
  return sites;
}

Status store_sites(Cluster& cluster, const SiteRegister& sites) {
  if (!sites.changes().empty()) {
    TRY(ensure_table(cluster, watch_topic));
    TableWriter writer(cluster, watch_topic);
    for (const auto& [key, value] : sites.changes()) writer.put(key, value);
    TRY(writer.flush());
  }
  if (!sites.needs_copied_mark() || !cluster.topic(alerts_topic)) return Ok{};
  TableWriter alerts(cluster, alerts_topic);
  alerts.put(std::string(SiteRegister::mark_key), std::string(SiteRegister::mark_value));
  return alerts.flush();
}

Result<Viewers> read_viewers(Cluster& cluster) {
  const auto users = read_users(cluster);
  if (!users && cluster.options().security.login) return users.error();
  Viewers viewers;
  if (users)
    for (const auto& [name, user] : *users)
      if (auto scope = scope_of(user.rights)) viewers.emplace(name, std::move(*scope));
  return viewers;
}

Result<bool> has_viewer_of_sites(Cluster& cluster) {
  constexpr std::int8_t any = 1;
  if (!cluster.options().security.login) return false;
  const wire::DescribeAclsRequest request{
      static_cast<std::int8_t>(Resource::transactional_id), {}, any, {}, {}, any, any};
  const auto response = cluster.ask<wire::DescribeAclsResponse>(Cluster::any_node, request);
  if (!response) return response.error();
  if (response->error_code == wire::ErrorCode::security_disabled ||
      response->error_code == wire::ErrorCode::cluster_authorization_failed)
    return false;
  TRY(check(response->error_code, "the rights of viewers"));
  return std::ranges::any_of(response->resources, [](const auto& resource) {
    const auto scope =
        scope_of({Right{Resource::transactional_id, resource.resource_name, false, Operation::describe}});
    return scope && !scope->sites.empty();
  });
}

}  // namespace edgelog::cli
