#pragma once
// Holds back the response to CreateTopics or CreatePartitions until this broker knows a leader for each new partition.
// Apache Kafka assigns leaders when it creates partitions, and clients rely on that; ours are elected just afterwards.
//
// It stands between the shard and its clients, so it also sees the responses that the controller gave to a forwarded
// request. If the elections take too long, the client still learns that its topics exist. Shard thread only.
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/server/cluster_view.h"
#include "cloud-broker/server/context.h"
#include "common/port/clients.h"

namespace edgelog::broker {

class NewLeaders final : public Clients {
 public:
  // `cluster` is null for a broker that is alone, which leads every partition at once.
  NewLeaders(Clients& clients, const Controller& controller, const ClusterView* cluster)
      : clients_(clients), controller_(controller), cluster_(cluster) {}

  // Notes a client's request if it creates partitions. `body` is what follows its header.
  void asked(const Context& context, Bytes body);
  void end_of_turn(Instant now);
  Instant deadline() const { return again_; }

  void respond(ConnectionId connection, Ticket request, Reply reply) override;
  void no_response(ConnectionId connection, Ticket request) override { clients_.no_response(connection, request); }
  void close(ConnectionId connection) override { clients_.close(connection); }
  std::size_t room() const override { return clients_.room(); }
  std::string local_host(ConnectionId connection) const override { return clients_.local_host(connection); }

 private:
  struct Progress {
    std::int32_t partitions_min = 0;  // the topic is up to date here once it has so many
    std::int32_t led = 0;             // the partitions below this one have had a leader
  };
  struct Creation {
    const wire::Api* api = nullptr;
    wire::Version version = 0;
    Instant until;
    std::map<std::string, Progress> topics = {};
    std::optional<Reply> reply = {};
  };
  bool has_leaders(const std::string& name, Progress& progress) const;

  Clients& clients_;
  const Controller& controller_;
  const ClusterView* const cluster_;
  std::map<std::pair<ConnectionId, Ticket>, Creation> creations_;
  Instant again_ = never;
};

}  // namespace edgelog::broker
