#include "cloud-broker/server/sessions.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cloud-broker/server/client_limits.h"
#include "common/wire/header.h"

namespace edgelog::broker {

Sessions::Sessions(World& world, Clients& clients, Offload offload)
    : world_(world),
      clients_(clients),
      logins_(world, clients, std::move(offload), [this](ConnectionId connection, const Credential& credential) {
        sessions_.at(connection).credential = credential;
        identify(connection, credential.user, credential.user == access::superuser_name);
      }) {}

void Sessions::opened(ConnectionId connection, const std::string& peer_host, const std::string& listener) {
  if (listener.empty()) {
    sessions_[connection] = {std::make_shared<Caller>(Caller::unchecked("/" + peer_host))};
  } else {
    const auto& all = world_.settings.listeners;
    const auto settings =
        std::ranges::find_if(all, [&](const auto& each) { return each.address.listener == listener; });
    ASSERT(settings != all.end());
    sessions_[connection] = {std::make_shared<Caller>(Caller{"/" + peer_host, listener, {}, false}), &*settings};
  }
  // The others are strangers to the TCP server, which closes them unless seat() admits them soon.
  const Session& session = sessions_.at(connection);
  const bool logs_in = session.listener != nullptr && session.listener->sasl;
  if (!logs_in && sessions_.size() <= world_.settings.connections_max)
    world_.limits->seat_silent(connection, *session.caller);
}

void Sessions::closed(ConnectionId connection) {
  sessions_.erase(connection);
  logins_.closed(connection);
  world_.limits->closed(connection);
}

std::shared_ptr<const Caller> Sessions::caller(ConnectionId connection) const {
  if (const auto found = sessions_.find(connection); found != sessions_.end()) return found->second.caller;
  return world_.settings.listeners.empty() ? std::make_shared<Caller>(Caller::unchecked({})) : nullptr;
}

std::shared_ptr<const Caller> Sessions::admit(At at, ConnectionId connection, Ticket ticket, MutableBytes frame) {
  now_ = at.now;
  if (const auto found = sessions_.find(connection); found != sessions_.end()) {
    if (found->second.seated) return found->second.caller;
    if (found->second.listener == nullptr) {
      Bytes rest = frame;
      wire::RequestHeader header;
      static_cast<void>(wire::take_request_header(rest, header));  // the shard refuses a bad one
      seat(connection, header.client_id.value_or(""));
      return sessions_.contains(connection) ? caller(connection) : nullptr;
    }
  }
  std::shared_ptr<const Caller> known = caller(connection);
  if (known && !known->principal.empty()) return known;
  if (!known || !world_.access->open()) {
    clients_.close(connection);
    return nullptr;
  }
  const ListenerSettings& listener = *sessions_.at(connection).listener;
  if (listener.sasl) {
    const Context context{.connection = connection, .ticket = ticket, .caller = known, .at = at, .frame = frame};
    return logins_.take(context, listener.tls) ? nullptr : known;
  }
  const std::string user =
      listener.tls ? clients_.certificate_subject(connection) : std::string(access::anonymous_name);
  if (user.empty()) {
    world_.audit.login_failed(at.now, *known, "its certificate has no subject; issue one with a common name");
    clients_.close(connection);
    return nullptr;
  }
  identify(connection, user, false);
  return caller(connection);
}

void Sessions::identify(ConnectionId connection, const std::string& user, bool superuser) {
  std::shared_ptr<const Caller>& caller = sessions_.at(connection).caller;
  caller = std::make_shared<Caller>(Caller{caller->host, caller->listener, "User:" + user, superuser});
  world_.audit.logged_in(*caller);
  seat(connection, {});
}

void Sessions::seat(ConnectionId connection, std::string_view client_id) {
  Session& session = sessions_.at(connection);
  session.seated = true;
  const auto closing = world_.limits->seat(now_, connection, *session.caller, client_id);
  if (closing != connection) clients_.admit(connection);
  if (closing) clients_.close(*closing);
}

void Sessions::close_outdated() {
  std::vector<ConnectionId> outdated;
  for (const auto& [connection, session] : sessions_)
    if (session.credential && !logins_.current(*session.credential)) outdated.push_back(connection);
  if (!outdated.empty()) LOG(info, "closing {} connections whose password was changed or removed", outdated.size());
  for (const ConnectionId connection : outdated) clients_.close(connection);
}

}  // namespace edgelog::broker
