#pragma once
// Requests that only the controller can answer, passed on to it as they came, and those that other brokers pass on to
// this one. It stands between the shard and its clients: a request from another broker looks like a client's, on a
// connection of its own. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "cloud-broker/server/context.h"
#include "cloud-broker/server/replication.h"
#include "common/port/clients.h"

namespace edgelog::broker {

class Forwarding final : public Clients {
 public:
  // Serves a request as the shard does.
  using Serve = std::function<void(ConnectionId, Ticket, std::shared_ptr<const Caller>, MutableBytes frame)>;
  explicit Forwarding(Clients& clients) : clients_(clients) {}
  void start(Replication& cluster, PartitionId metadata, Serve serve);

  // Whether `context` came from another broker: it is never passed on again.
  static bool is_forwarded(ConnectionId connection) { return connection.value() >= first_forwarded; }
  // Answers later, also where there is no controller at the moment.
  void pass_on(const Context& context);
  void take(const Caller& caller, Bytes frame, Replication::Answer answer);
  void end_of_turn(Instant now);
  Instant deadline() const;

  void respond(ConnectionId connection, Ticket request, Reply reply) override;
  void no_response(ConnectionId connection, Ticket request) override;
  void close(ConnectionId connection) override;
  std::size_t room() const override { return clients_.room(); }
  std::string local_host(ConnectionId connection) const override { return clients_.local_host(connection); }

 private:
  static constexpr std::uint64_t first_forwarded = std::uint64_t{1} << 62;
  struct Waiting {
    ConnectionId connection;
    Ticket ticket;
    std::shared_ptr<const Caller> caller;
    Buffer frame;
    Instant until;
  };
  void finish(ConnectionId connection, std::optional<Buffer> response);

  Clients& clients_;
  Replication* cluster_ = nullptr;
  PartitionId metadata_;
  Serve serve_;
  std::deque<Waiting> waiting_;  // for a controller
  Instant again_ = never;
  std::map<ConnectionId, Replication::Answer> taken_;
  std::uint64_t next_ = first_forwarded;
};

}  // namespace edgelog::broker
