#include "ops/kafka/sites.h"

#include "common/wire/describe_acls.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/survey.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/users.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

// Unmarked: all viewers are as 0.5 left them. Hidden: this login may not read rights.
enum class SiteViewers : std::uint8_t { none, unmarked, some, hidden };

// It also asks without a password, because a certificate may be the login.
Result<SiteViewers> find_site_viewers(Cluster& cluster) {
  constexpr std::int8_t any = 1;
  const wire::DescribeAclsRequest request{
      static_cast<std::int8_t>(Resource::transactional_id), {}, any, {}, {}, any, any};
  const auto response = cluster.ask<wire::DescribeAclsResponse>(Cluster::any_node, request);
  if (!response && response.error().code == Code::unsupported) return SiteViewers::none;
  if (!response) return response.error();
  if (response->error_code == wire::ErrorCode::security_disabled) return SiteViewers::none;
  if (response->error_code == wire::ErrorCode::cluster_authorization_failed) return SiteViewers::hidden;
  TRY(check(response->error_code, "the rights of viewers"));
  SiteViewers found = SiteViewers::none;
  for (const auto& resource : response->resources) {
    const auto scope =
        scope_of({Right{Resource::transactional_id, resource.resource_name, false, Operation::describe}});
    if (resource.resource_name == register_mark.name || (scope && !scope->sites.empty())) return SiteViewers::some;
    if (scope) found = SiteViewers::unmarked;
  }
  return found;
}

}  // namespace

SiteRegister read_sites(Cluster& cluster) {
  SiteRegister sites;
  json::Reader reader;
  std::ignore = Follower(cluster, watch_topic).read_on([&](const EventView& record) {
    sites.add(reader, record);
    return true;
  });
  return sites;
}

// A register begins by confirming every report. The viewers' rights may be the only sign that there has been one.
Status check_may_begin(Cluster& cluster, const SiteRegister& sites) {
  const auto is_mark = [](const auto& change) { return change.first == SiteRegister::mark_key; };
  if (std::ranges::none_of(sites.changes(), is_mark)) return Ok{};
  const auto viewers = TAKE(find_site_viewers(cluster));
  if (viewers != SiteViewers::hidden) return Ok{};
  return Error{Code::io,
               "there is no record of the agents' sites, and this login cannot tell whether it was lost, because it "
               "may not read the rights of viewers; give it Describe on the cluster"};
}

Status store_sites(Cluster& cluster, const SiteRegister& sites) {
  if (!sites.changes().empty()) {
    TRY(check_may_begin(cluster, sites));
    TRY(ensure_table(cluster, watch_topic));
    TableWriter writer(cluster, watch_topic);
    for (const auto& [key, value] : sites.changes()) writer.put(key, value);
    TRY(writer.flush());
  }
  // This process may be the only one that knows of a loss.
  if (!sites.needs_copied_mark() || !cluster.topic(alerts_topic)) return Ok{};
  TableWriter alerts(cluster, alerts_topic);
  alerts.put(std::string(SiteRegister::mark_key), std::string(SiteRegister::mark_value));
  return alerts.flush();
}

Result<Snapshot> survey_and_store_sites(Cluster& cluster) {
  auto all =
      Survey(cluster, {.fleet = true, .losses = false}, [](const std::string&, std::int64_t) { return true; }).take();
  TRY(all);
  if (!all->site_register) return Error{Code::io, joined(all->unreadable)};
  TRY(store_sites(cluster, *all->site_register));
  return all;
}

Result<std::int64_t> mark_old_viewers(Cluster& cluster) {
  auto users = TAKE(read_users(cluster));
  std::erase_if(users, [](const auto& entry) {
    const auto scope = scope_of(entry.second.rights);
    return !scope || !scope->sites.empty() || entry.second.rights.contains(register_mark);
  });
  // A mark that came before the register would make the upgrade look like a loss.
  if (!users.empty()) TRY(survey_and_store_sites(cluster));
  for (const auto& [name, user] : users) {
    TRY(change_user(cluster, name, {.before = user, .added = {register_mark}}));
    TRY(await_user(cluster, name, [](const User& now) { return now.rights.contains(register_mark); }));
  }
  return std::int64_t{std::ssize(users)};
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
  const auto viewers = TAKE(find_site_viewers(cluster));
  return viewers == SiteViewers::some;
}

Result<bool> has_only_unmarked_viewers(Cluster& cluster) {
  const auto viewers = TAKE(find_site_viewers(cluster));
  return viewers == SiteViewers::unmarked;
}

}  // namespace edgelog::ops
