#include "cloud-broker/server/forwarding.h"

#include <algorithm>
#include <utility>

namespace edgelog::broker {

namespace {
constexpr std::size_t waiting_max = 1'000;
constexpr Duration forward_timeout = seconds(10);  // without a controller; then the client connects again
constexpr Duration retry_pause = milliseconds(20);
}  // namespace

void Forwarding::start(Replication& cluster, PartitionId metadata, Serve serve) {
  cluster_ = &cluster;
  metadata_ = metadata;
  serve_ = std::move(serve);
}

void Forwarding::pass_on(const Context& context) {
  if (is_forwarded(context.connection) || waiting_.size() >= waiting_max) return close(context.connection);
  waiting_.push_back({context.connection, context.ticket, context.caller,
                      Buffer(context.frame.begin(), context.frame.end()), context.at.now + forward_timeout});
  again_ = context.at.now;
}

void Forwarding::end_of_turn(Instant now) {
  if (waiting_.empty() || again_ > now) return;
  again_ = never;
  const Leader controller = cluster_->leader(metadata_);
  const bool here = cluster_->leading(metadata_) == Leading::yes;
  const bool elsewhere = !here && controller.node.value() >= 0 && cluster_->leading(metadata_) == Leading::no;
  for (Waiting& each : std::exchange(waiting_, {})) {
    if (here) {
      serve_(each.connection, each.ticket, each.caller, each.frame);
    } else if (elsewhere && cluster_->member(controller.node)) {
      cluster_->forward(*each.caller, each.frame,
                        [this, connection = each.connection, ticket = each.ticket](std::optional<Buffer> response) {
                          if (!response) return clients_.close(connection);
                          Reply reply;
                          reply.parts.push_back(std::move(*response));
                          clients_.respond(connection, ticket, std::move(reply));
                        });
    } else if (each.until <= now) {
      clients_.close(each.connection);
    } else {
      waiting_.push_back(std::move(each));
    }
  }
  if (!waiting_.empty()) again_ = now + retry_pause;
}

Instant Forwarding::deadline() const { return waiting_.empty() ? never : again_; }

void Forwarding::take(const Caller& caller, Bytes frame, Replication::Answer answer) {
  const ConnectionId connection{next_++};
  taken_.emplace(connection, std::move(answer));
  Buffer copy(frame.begin(), frame.end());
  serve_(connection, Ticket{0}, std::make_shared<Caller>(caller), copy);
}

void Forwarding::finish(ConnectionId connection, std::optional<Buffer> response) {
  auto node = taken_.extract(connection);
  if (!node.empty()) node.mapped()(std::move(response));
}

void Forwarding::respond(ConnectionId connection, Ticket request, Reply reply) {
  if (!is_forwarded(connection)) return clients_.respond(connection, request, std::move(reply));
  Buffer whole;
  whole.reserve(reply.size());
  for (const Buffer& part : reply.parts) append(whole, part);
  finish(connection, std::move(whole));
}

void Forwarding::no_response(ConnectionId connection, Ticket request) {
  if (!is_forwarded(connection)) return clients_.no_response(connection, request);
  finish(connection, std::nullopt);
}

void Forwarding::close(ConnectionId connection) {
  if (!is_forwarded(connection)) return clients_.close(connection);
  finish(connection, std::nullopt);
}

}  // namespace edgelog::broker
