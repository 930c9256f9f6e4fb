#include "edge-agent/adapters/inputs/message_copies.h"

#include <algorithm>

#include "common/base/hash.h"
#include "common/mqtt/filter_ids.h"
#include "edge-agent/agent/topic_pattern.h"

namespace edgelog::agent {
namespace {

std::string_view without_share(std::string_view filter) {
  constexpr std::string_view prefix = "$share/";  // The name of a group follows it.
  return filter.starts_with(prefix) ? filter.substr(filter.find('/', prefix.size()) + 1) : filter;
}

std::uint32_t filter_of(const mqtt::Publish& packet) {
  return mqtt::only_subscription_id(packet.properties) & ~mqtt::snapshot_id_bit;
}

std::size_t qos_of(const mqtt::Publish& packet) { return packet.qos == mqtt::Qos::at_most_once ? 0 : 1; }

// Not std::hash, which has only 32 bits on ARMv7: a collision would drop a message.
std::uint64_t digest(const mqtt::Publish& packet) { return 31 * fnv1a(packet.topic) + fnv1a(as_text(packet.payload)); }

}  // namespace

void MessageCopies::subscribed_together(const std::vector<std::string>& filters) {
  for (const std::string& one : filters)
    for (const std::string& other : filters)
      if (one != other && filters_meet(without_share(one), without_share(other)))
        overlaps_.emplace(mqtt::filter_id(one), mqtt::filter_id(other));
}

void MessageCopies::adding(const std::string& filter) { adding_.insert(filter); }

void MessageCopies::granted(const std::string& filter) {
  if (adding_.erase(filter) == 0) return;
  for (LastMessage& last : last_) last.filters.push_back(mqtt::filter_id(filter));
}

bool MessageCopies::is_copy(const mqtt::Publish& packet) const {
  const LastMessage& last = last_.at(qos_of(packet));
  const std::uint32_t filter = filter_of(packet);
  return !last.filters.empty() && overlaps_.contains({last.filters.front(), filter}) &&
         std::ranges::count(last.filters, filter) == 0 && digest(packet) == last.digest;
}

void MessageCopies::passed(const mqtt::Publish& packet) {
  if (overlaps_.empty()) return;  // Most inputs need no digests.
  LastMessage& last = last_.at(qos_of(packet));
  if (!is_copy(packet)) {
    last.filters.clear();
    last.digest = digest(packet);
  }
  last.filters.push_back(filter_of(packet));
}

}  // namespace edgelog::agent
