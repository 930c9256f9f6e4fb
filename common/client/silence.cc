// A broker that hangs keeps its connections open, and request timeouts must be long enough for a slow disk. So when a
// broker is silent, the client asks another one who leads, and gives up on the silent one once it was replaced.
#include <algorithm>
#include <set>

#include "common/client/client.h"

namespace edgelog::client {

// A coordinator may take long to answer a join, so its silence means nothing.
bool Client::awaits_answer(const LinkKey& key, const BrokerLink& link) const {
  if (key.second == static_cast<std::uint32_t>(Way::group) || link.held()) return false;
  if (link.open_calls() > 0) return true;
  const auto lane = lanes_.find(key);
  return lane != lanes_.end() && lane->second->waits();
}

Instant Client::watch_links() {
  const Instant now = timer_.now();
  Instant oldest = never;
  for (const auto& [key, link] : by_key_) {
    if (awaits_answer(key, *link))
      oldest = std::min(oldest, waits_.try_emplace(link.get(), Wait{now}).first->second.since);
    else
      waits_.erase(link.get());
  }
  return std::max(oldest + options_.silence_max, next_silence_check_);
}

// By address, since a bootstrap address is usually that of a known broker too.
bool Client::is_silent(NodeId node) const {
  const auto broker = metadata_.brokers().find(node);
  if (node.value() >= 0 && broker == metadata_.brokers().end()) return true;
  const Address& address =
      node.value() >= 0 ? broker->second : options_.bootstrap.at(static_cast<std::size_t>(-1 - node.value()));
  return std::any_of(waits_.begin(), waits_.end(), [&](const auto& each) {
    return each.first->address() == address && timer_.now() - each.second.since >= options_.silence_max;
  });
}

void Client::check_silence() {
  if (watch_links() > timer_.now()) return;
  next_silence_check_ = timer_.now() + Duration{options_.silence_max.value() / 3};
  const bool has_others = std::max(metadata_.brokers().size(), options_.bootstrap.size()) > 1;
  const bool answer_coming = metadata_asked_ && !is_silent(metadata_node_);
  if (started_ && has_others && !answer_coming && !is_silent(any_node())) ask_metadata();
  drop_replaced_links();
}

// Call it before the response is taken.
void Client::note_replaced_leaders(const wire::MetadataResponse& response) {
  std::set<NodeId> replaced;
  for (const auto& topic : response.topics) {
    if (!topic.name) continue;
    for (const auto& partition : topic.partitions) {
      const PartitionState* const before = metadata_.find(*topic.name, partition.partition_index);
      if (before && before->leader != partition.leader_id && before->leader.value() >= 0)
        replaced.insert(before->leader);
    }
  }
  for (const auto& [key, link] : by_key_)
    if (const auto wait = waits_.find(link.get()); wait != waits_.end() && replaced.contains(key.first))
      wait->second.replaced = true;
}

void Client::drop_replaced_links() {
  std::set<NodeId> nodes;
  for (const auto& [key, link] : by_key_) {
    const auto wait = waits_.find(link.get());
    if (wait == waits_.end() || timer_.now() - wait->second.since < options_.silence_max) continue;
    if (wait->second.replaced || (key.first.value() >= 0 && !metadata_.brokers().contains(key.first)))
      nodes.insert(key.first);
  }
  for (const auto& [key, link] : by_key_)
    if (nodes.contains(key.first)) link->drop("no answer, and the other brokers have replaced it");
}

}  // namespace edgelog::client
