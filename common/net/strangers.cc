#include "common/net/strangers.h"

#include <algorithm>

namespace edgelog::io {

void Strangers::add(ConnectionId connection, const std::string& host, Instant now) {
  all_.emplace(connection, Stranger{host, now + limits_.timeout});
  ++per_host_[host];
}

void Strangers::remove(ConnectionId connection) {
  const auto node = all_.extract(connection);
  if (!node.empty() && --per_host_[node.mapped().host] == 0) per_host_.erase(node.mapped().host);
}

// The host with the most connections pays, so that a flood does not push out the logins of others.
std::optional<ConnectionId> Strangers::to_evict(const std::string& host, bool server_full) const {
  auto payer = per_host_.find(host);
  if (payer == per_host_.end() || payer->second < limits_.connections_per_host_max) {
    if (all_.empty() || (!server_full && all_.size() < limits_.connections_max)) return std::nullopt;
    payer = std::ranges::max_element(per_host_, {}, [](const auto& each) { return each.second; });
  }
  return std::ranges::find_if(all_, [&](const auto& each) { return each.second.host == payer->first; })->first;
}

std::optional<ConnectionId> Strangers::overdue(Instant now) const {
  return deadline() <= now ? std::optional(all_.begin()->first) : std::nullopt;
}

}  // namespace edgelog::io
