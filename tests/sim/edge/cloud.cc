#include "tests/sim/edge/cloud.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::sim::edge {

namespace {

// As it comes out at the other end.
template <class Message>
Message carried(const Message& message) {
  Message out;
  ASSERT(uplink::decode(uplink::encode(message), out));
  return out;
}

}  // namespace

void Cloud::subscribe(std::size_t gateway, std::uint32_t shard, bool on) {
  auto& shards = gateways_[gateway].shards;
  std::erase(shards, shard);
  if (on) shards.push_back(shard);
}

void Cloud::connect(const std::string& agent, AgentLink link) { agents_[agent] = std::move(link); }

void Cloud::disconnect(const std::string& agent) {
  if (agents_.erase(agent) > 0) publish_fleet({FleetMessage::Kind::offline, agent});
}

// The server itself keeps states, so they are neither lost nor reordered.
void Cloud::publish_fleet(const FleetMessage& message) {
  const bool is_state = message.kind != FleetMessage::Kind::heartbeat;
  Instant& last = last_up_[message.agent];
  const auto at = is_state ? std::optional(last = std::max(last, base_.now)) : arrival(last);
  if (!at) return;
  base_.at(*at, [this, message, is_state] {
    if (is_state) states_.insert_or_assign(message.agent, message);
    for (Gateway& gateway : gateways_) gateway.hear(message);
  });
}

void Cloud::replay_states(std::size_t gateway) {
  for (const auto& [agent, state] : states_) gateways_[gateway].hear(state);
}

void Cloud::tell(const std::string& agent, Bytes payload) {
  if (uplink::SiteList list; uplink::decode(payload, list) && std::exchange(loses_next_list, false)) return;
  Buffer of_old_gateway;
  if (uplink::SiteList list; base_.now < plan_.gateways_upgraded && uplink::decode(payload, list)) {
    list.origin_form = uplink::OriginForm::binary;
    payload = of_old_gateway = uplink::encode(list);
  }
  const auto link = agents_.find(agent);
  const auto at = link == agents_.end() || base_.now < deaf_until ? std::nullopt : arrival(last_down_[agent]);
  if (!at) return;
  base_.at(*at, [this, agent, bytes = Buffer(payload.begin(), payload.end()), session = link->second.session] {
    const auto now_linked = agents_.find(agent);
    if (now_linked != agents_.end() && now_linked->second.session == session) now_linked->second.told(bytes);
  });
}

std::optional<Instant> Cloud::arrival(Instant& last) {
  if (!healed && base_.chance(plan_.uplink_loss)) {
    base_.injected(Fault::uplink_loss);
    return std::nullopt;
  }
  Duration way = base_.between(microseconds(300), milliseconds(20));
  if (!healed && base_.chance(plan_.uplink_delay)) {
    base_.injected(Fault::uplink_delay);
    way = base_.between(milliseconds(20), seconds(20));
  }
  Instant at = base_.now + way;
  if (!healed && base_.chance(plan_.uplink_reorder)) {
    // It alone is late: whatever was sent after it overtakes it.
    base_.injected(Fault::uplink_reorder);
    return at + base_.between(Duration{0}, base_.random.chance(1, 4) ? seconds(20) : milliseconds(300));
  }
  last = at = std::max(last, at);
  return at;
}

void Cloud::publish_up(UpMessage message) {
  if (message.look) message.look = carried(*message.look);
  const int copies = !healed && base_.chance(plan_.uplink_repeat) ? 2 : 1;
  if (copies == 2) base_.injected(Fault::uplink_repeat);
  for (int copy = 0; copy < copies; ++copy) {
    const auto at = arrival(last_up_[message.agent]);
    if (!at) continue;
    base_.at(*at, [this, message] {
      const std::uint32_t shard = uplink::shard_of(message.agent);
      for (Gateway& gateway : gateways_)
        if (std::find(gateway.shards.begin(), gateway.shards.end(), shard) != gateway.shards.end())
          gateway.receive(message);
    });
  }
}

void Cloud::answer(const std::string& agent, uplink::Answers answers) {
  const auto link = agents_.find(agent);
  if (link == agents_.end()) return;
  answers = carried(answers);
  const int copies = !healed && base_.chance(plan_.uplink_repeat) ? 2 : 1;
  if (copies == 2) base_.injected(Fault::uplink_repeat);
  for (int copy = 0; copy < copies; ++copy) {
    const auto at = arrival(last_down_[agent]);
    if (!at) continue;
    base_.at(*at, [this, agent, answers, session = link->second.session] {
      const auto now_linked = agents_.find(agent);
      if (now_linked != agents_.end() && now_linked->second.session == session) now_linked->second.answers(answers);
    });
  }
}

}  // namespace edgelog::sim::edge
