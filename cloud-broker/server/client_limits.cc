#include "cloud-broker/server/client_limits.h"

#include <algorithm>

#include "cloud-broker/server/access_log.h"
#include "common/base/client_names.h"

namespace edgelog::broker {

namespace {

constexpr Duration refusal_memory = seconds(300), refusal_line_period = seconds(60);
constexpr Duration creators_sweep_period = seconds(1);
constexpr std::size_t client_id_bytes_max = 256;
constexpr std::string_view command_client_id = "edgelog";

Holder holder_of(const Caller& caller, std::string_view client_id) {
  const bool known = !caller.principal.empty() && caller.principal != "User:ANONYMOUS";
  return {known ? caller.principal : std::string(caller.address()),
          std::string(client_id.substr(0, client_id_bytes_max))};
}

std::string holder_text(const Holder& holder) {
  const std::string owner = access::in_quotes(holder.owner);
  return holder.client_id.empty() ? owner : fmt::format("client {} of {}", access::in_quotes(holder.client_id), owner);
}

}  // namespace

// On `listen` everybody may do everything, so there the `edgelog` command is taken for the administrator.
bool ClientLimits::administers(const Caller& caller, std::string_view client_id) const {
  if (caller.listener.empty()) return client_id == command_client_id || client_id == monitor_client_id;
  return caller.superuser ||
         world_.access->rights().acls().allows({caller.principal, caller.address()}, access::Operation::alter,
                                               access::Resource::cluster, access::cluster_name);
}

void ClientLimits::seat_silent(ConnectionId connection, const Caller& caller) {
  connections_.add(connection, holder_of(caller, {}));
}

// Somebody gives up a connection only if it keeps as many as the newcomer then has, so two never displace each other.
std::optional<ConnectionId> ClientLimits::to_displace(const Holder& newcomer, bool administrator) const {
  const std::string& largest = connections_.largest_owner();
  const std::size_t own = connections_.of_owner(newcomer.owner);
  if (administrator || connections_.of_owner(largest) > own + 1) return connections_.last_of_largest_client(largest);
  if (own == 0) return std::nullopt;
  const ConnectionId sibling = connections_.last_of_largest_client(newcomer.owner);
  if (connections_.of_client(connections_.all().at(sibling)) > connections_.of_client(newcomer) + 1) return sibling;
  return std::nullopt;
}

std::optional<ConnectionId> ClientLimits::seat(Instant now, ConnectionId connection, const Caller& caller,
                                               std::string_view client_id) {
  connections_.remove(connection);
  const Holder newcomer = holder_of(caller, client_id);
  const bool administrator = administers(caller, client_id);
  const std::size_t own_max = world_.settings.user_connections_max;
  if (!administrator && own_max > 0 && connections_.of_owner(newcomer.owner) >= own_max) {
    refused(now, "user_connections_max", world_.metrics.user_connections_limited,
            fmt::format("{} holds {} connections and is refused more", access::in_quotes(newcomer.owner), own_max));
    return connection;
  }
  std::optional<ConnectionId> closing;
  if (connections_.all().size() >= world_.settings.connections_max) {
    const Holder& largest = connections_.all().at(connections_.last_of_largest_client(connections_.largest_owner()));
    refused(now, "connections_max", world_.metrics.connections_limited,
            fmt::format("all {} connections are taken, {} of them by {}", connections_.all().size(),
                        connections_.of_client(largest), holder_text(largest)));
    closing = to_displace(newcomer, administrator);
    if (!closing) return connection;
  }
  connections_.add(connection, newcomer);
  return closing;
}

// A client may create as many groups as stay free, and its owner three times as many. So whatever the others hold,
// it leaves them room, also after a restart has forgotten who created what.
wire::ErrorCode ClientLimits::refuse_group(const Context& context, const std::string& group) {
  if (const auto error = world_.groups.refusal(group); error != wire::ErrorCode::none) return error;
  const PartitionIndex index = world_.groups.partition_of(group).index;
  const group::Coordinator& coordinator = *world_.groups.coordinator(index);
  if (coordinator.committed(group) != nullptr) return wire::ErrorCode::none;

  auto& [created, sweep_at] = creators_[index];
  const std::size_t limit = world_.settings.groups.groups_max, free = limit - std::min(limit, coordinator.groups());
  const Holder creator = holder_of(*context.caller, context.client_id);
  const auto has_share = [&, &created = created] {
    return created.of_client(creator) < free && created.of_owner(creator.owner) < 3 * free;
  };
  if ((!has_share() && context.at.now >= sweep_at) || created.all().size() >= 2 * limit) {
    std::vector<std::string> gone;
    for (const auto& [name, holder] : created.all())
      if (coordinator.committed(name) == nullptr) gone.push_back(name);
    for (const std::string& name : gone) created.remove(name);
    sweep_at = context.at.now + creators_sweep_period;
  }
  if (has_share() || (free > 0 && administers(*context.caller, context.client_id))) {
    created.add(group, creator);
    return wire::ErrorCode::none;
  }
  refused(context.at.now, "group.groups_max", world_.metrics.groups_limited,
          fmt::format("{} is refused new groups: {}-{} has {} of {}, and that user or address created {}",
                      holder_text(creator), offsets_topic, index.value(), coordinator.groups(), limit,
                      created.of_owner(creator.owner)));
  return wire::ErrorCode::coordinator_not_available;
}

void ClientLimits::refused(Instant now, std::string_view setting, Counter& counter, std::string text) {
  counter.add();
  Refusal& refusal = refusals_[setting];
  refusal.text = fmt::format("{}: {}", setting, text);
  refusal.forget_at = now + refusal_memory;
  if (now < refusal.log_at) return;
  refusal.log_at = now + refusal_line_period;
  LOG(warning, "{}; correct that client, or raise {}", text, setting);
}

std::vector<std::string> ClientLimits::notes() const {
  std::vector<std::string> all;
  all.reserve(refusals_.size());
  for (const auto& [setting, refusal] : refusals_) all.push_back(refusal.text);
  return all;
}

void ClientLimits::tick(Instant now) {
  std::erase_if(refusals_, [now](const auto& each) { return each.second.forget_at <= now; });
}

Instant ClientLimits::deadline() const {
  Instant first = never;
  for (const auto& [setting, refusal] : refusals_) first = std::min(first, refusal.forget_at);
  return first;
}

}  // namespace edgelog::broker
