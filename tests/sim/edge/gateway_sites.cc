// How a gateway hears heartbeats and pieces, and tells sites of their topics.
#include <algorithm>

#include "tests/sim/edge/batch_bytes.h"
#include "tests/sim/edge/gateway_node.h"

namespace edgelog::sim::edge {

void GatewayNode::begin_session() {
  sites_->session_started(base_.now);
  feed(gateway::SessionStarted{});
  cloud_.replay_states(index_);
  serve_sites();
}

void GatewayNode::hear(const FleetMessage& message) {
  if (!connected_) return;
  when_awake(life_, [this, message, session = session_] {
    if (session != session_) return;
    if (message.kind == FleetMessage::Kind::offline) sites_->offline(message.agent);
    if (message.kind == FleetMessage::Kind::online) sites_->online(base_.now, message.agent);
    if (uplink::Heartbeat heartbeat; uplink::decode(message.payload, heartbeat))
      sites_->heartbeat(message.agent, heartbeat, uplink::question_in(message.properties));
    serve_sites();
  });
}

// True if this piece completes its batch.
bool GatewayNode::assemble(const UpMessage& message) {
  Buffer payload = message.piece;
  auto piece = uplink::piece_in(payload);
  if (!piece) return base_.fail(message.agent + " sends a piece that cannot be read"), false;
  if (!cloud_.healed && !piece->bytes.empty() && plan_.forged > 0 && base_.forger.chance(plan_.forged, 1000)) {
    base_.injected(Fault::piece_damaged);
    payload.back() ^= std::byte{1};
  }
  assemblies_->expire(base_.now);
  const auto outcome = assemblies_->take(base_.now, message.agent, message.topic, *piece);
  if (outcome.receipt && connected_) {
    base_.injected(Fault::piece_refused);
    base_.say("gateway {}: has {} bytes for the piece at {}", index_, outcome.receipt->has.bytes, piece->offset);
    cloud_.tell(message.agent, uplink::encode(*outcome.receipt));
  }
  if (outcome.batch)
    base_.check(Check::assembled_is_the_batch, *outcome.batch == bytes_of(*message.content),
                [&] { return fmt::format("gateway {} forwards other bytes than were sealed", index_); });
  return outcome.batch.has_value();
}

void GatewayNode::publish_token() {
  if (!connected_) return;
  attendance_->token_answered(true);
  attend();
}

// Sends what is due, and sets the alarm for the next poll or message.
void GatewayNode::serve_sites() {
  if (!sites_) return;
  if (connected_)
    sites_->send(base_.now, {wall(), Duration{0}, &*assemblies_, nullptr, &plan_.deletions},
                 [this](const std::string& agent, Bytes payload) {
                   if (uplink::is_call(payload)) base_.injected(Fault::site_called);
                   base_.say("gateway {}: {} {}", index_, uplink::is_call(payload) ? "calls" : "lists the topics of",
                             agent);
                   cloud_.tell(agent, payload);
                   return true;
                 });
  const Instant due =
      std::max(std::min(sites_->poll_due(), connected_ ? sites_->send_due() : never), base_.now + milliseconds(1));
  if (sites_armed_ <= due) return;
  sites_armed_ = due;
  later(due - base_.now, [this, due] {
    if (sites_armed_ != due) return;
    sites_armed_ = never;
    if (sites_->poll_due() <= base_.now) return tell_topics(hidden);
    serve_sites();
  });
}

}  // namespace edgelog::sim::edge
