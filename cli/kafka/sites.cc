#include "cli/kafka/sites.h"

#include "cli/kafka/follower.h"
#include "cli/kafka/table_writer.h"
#include "cli/kafka/users.h"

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
  if (sites.changes().empty()) return Ok{};
  TRY(ensure_table(cluster, watch_topic));
  TableWriter writer(cluster, watch_topic);
  for (const auto& [key, value] : sites.changes()) writer.put(key, value);
  return writer.flush();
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

}  // namespace edgelog::cli
