#pragma once
// What the handlers of quotas, and those that are held to them, have in common.
#include <optional>
#include <string_view>

#include "cloud-broker/server/access_log.h"
#include "cloud-broker/server/handlers/hidden_fences.h"
#include "cloud-broker/server/throttles.h"
#include "common/base/client_names.h"
#include "common/uplink/names.h"
#include "common/wire/alter_client_quotas.h"

namespace edgelog::broker {

// Default quotas spare gateways, which carry all sites and limit each of them, and the operator's monitoring. Anybody
// can send their client ids, so the login must also have rights that only such a program gets.
inline bool spared_by_default_quotas(const World& world, const Context& context) {
  using access::Operation, access::Resource;
  const Caller& caller = *context.caller;
  const auto may = [&](Operation operation, Resource resource, std::string_view name) {
    return caller.superuser ||
           world.access->rights().acls().allows({caller.principal, caller.address()}, operation, resource, name);
  };
  if (sees_fences(context.client_id))
    return may(Operation::describe_configs, Resource::cluster, access::cluster_name) &&
           may(Operation::write, Resource::topic, uplink::fleet_topic);
  return context.client_id == monitor_client_id && may(Operation::describe, Resource::cluster, access::cluster_name) &&
         may(Operation::read, Resource::topic, uplink::fleet_topic);
}

// Nothing if no quota applies to the request.
inline std::optional<Throttles::Account> account_of(const World& world, const Context& context,
                                                    access::Traffic traffic) {
  const access::Quotas& quotas = world.access->rights().quotas();
  if (quotas.all().empty()) return std::nullopt;
  const std::string_view principal = context.caller->principal;
  if (Forwarding::is_forwarded(context.connection)) return std::nullopt;  // a broker's entries of the audit trail
  auto quota = quotas.find(traffic, principal.substr(principal.find(':') + 1), context.client_id,
                           spared_by_default_quotas(world, context));
  if (!quota) return std::nullopt;
  return Throttles::Account{traffic, std::move(*quota)};
}

// The part of `entity` that has this type in the protocol; null for a type that has no quotas here.
auto* part_of_type(auto& entity, std::string_view type) {
  return type == wire::quota_user_type ? &entity.user : type == wire::quota_client_type ? &entity.client : nullptr;
}

}  // namespace edgelog::broker
