#pragma once
// Who is at the other end of each client connection. Every request passes here before the shard queues or serves it.
// Shard thread only.
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cloud-broker/server/logins.h"

namespace edgelog::broker {

class Sessions {
 public:
  Sessions(World& world, Clients& clients, Offload offload);

  // `listener`: its name; empty for the setting `listen`.
  void opened(ConnectionId connection, const std::string& peer_host, const std::string& listener);
  void closed(ConnectionId connection);
  // Whose request the shard serves. Null: the frame was part of a login, or the connection was closed.
  std::shared_ptr<const Caller> admit(At at, ConnectionId connection, Ticket ticket, MutableBytes frame);
  // Of a connection whose request was admitted before.
  std::shared_ptr<const Caller> caller(ConnectionId connection) const;
  // A7
  void close_outdated();

  void tick(Instant now) { logins_.tick(now); }
  Instant deadline() const { return logins_.deadline(); }

 private:
  struct Session {
    std::shared_ptr<const Caller> caller;
    const ListenerSettings* listener = nullptr;
    std::optional<Credential> credential = {};
    bool seated = false;  // ClientLimits knows whose it is
  };
  void identify(ConnectionId connection, const std::string& user, bool superuser);
  void seat(ConnectionId connection, std::string_view client_id);

  World& world_;
  Clients& clients_;
  Logins logins_;
  Instant now_{};  // of the latest request
  std::map<ConnectionId, Session> sessions_;
};

}  // namespace edgelog::broker
