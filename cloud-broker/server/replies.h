#pragma once
// Sends responses: header and body. What a handler answers goes through here, once per request.
#include <utility>
#include <vector>

#include "cloud-broker/server/context.h"
#include "cloud-broker/server/metrics.h"
#include "common/port/clients.h"
#include "common/wire/codec.h"

namespace edgelog::broker {

class Replies {
 public:
  Replies(Clients& clients, BrokerMetrics& metrics) : clients_(clients), metrics_(metrics) {}

  template <class Response>
  void send(const Context& to, Response& response) {
    amend(to, response);
    Buffer out = header(to);
    wire::encode(response, to.version, out);
    Reply reply;
    reply.parts.push_back(std::move(out));
    clients_.respond(to.connection, to.ticket, std::move(reply));
  }
  // As send(), but large byte fields, each of which is one of `owners`, are moved and not copied.
  template <class Response>
  void send(const Context& to, Response& response, std::vector<Buffer> owners) {
    amend(to, response);
    Buffer out = header(to);
    std::vector<wire::Splice> splices;
    wire::encode_spliced(response, to.version, out, splices);
    clients_.respond(to.connection, to.ticket, spliced(std::move(out), splices, std::move(owners)));
  }
  // Without a response, a client learns of a denial only by losing its connection.
  void nothing(const Context& to) { to.amendment ? close(to) : clients_.no_response(to.connection, to.ticket); }
  void close(const Context& to) { clients_.close(to.connection); }

  // `out` with the spliced fields in their places; each is one of `owners`, which come in the message's order.
  static Reply spliced(Buffer out, const std::vector<wire::Splice>& splices, std::vector<Buffer> owners);

  // Bytes that a response may have now, without the process growing beyond its bounds.
  std::size_t room() const { return clients_.room(); }
  BrokerMetrics& metrics() { return metrics_; }
  // This broker's address as the client reached it.
  std::string local_host(const Context& of) const { return clients_.local_host(of.connection); }

 private:
  template <class Response>
  static void amend(const Context& to, Response& response) {
    if (!to.amendment) return;
    ASSERT(Response::api.key == to.api->key);
    (*to.amendment)(&response);
  }
  static Buffer header(const Context& to);

  Clients& clients_;
  BrokerMetrics& metrics_;
};

}  // namespace edgelog::broker
