#include "gateway/core/broadcast.h"

#include <algorithm>

#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

constexpr Duration broadcast_period = seconds(10), broadcast_pause_min = seconds(1);
constexpr Duration heartbeats_awaited = seconds(30);  // three of an agent up to 0.3
constexpr std::size_t named_topics_max = 10'000;      // beyond it, all topics are offered

}  // namespace

void Broadcast::session_started(Instant now) {
  due_ = now;
  whole_until_ = now + heartbeats_awaited;
}

void Broadcast::named(const std::string& topic) {
  if (named_.size() >= named_topics_max || named_.contains(topic) || !uplink::valid_topic(topic)) return;
  named_.insert(topic);
  wanted(broadcast_pause_min);
}

void Broadcast::wanted(Duration pause) { due_ = std::min(due_, sent_at_ + std::max(pause, broadcast_pause_min)); }

bool Broadcast::offers(const std::string& topic, Instant now) const {
  return now < whole_until_ || named_.size() >= named_topics_max || named_.contains(topic) || configured_(topic);
}

std::optional<uplink::TopicList> Broadcast::polled(Instant now, const uplink::TopicList& list,
                                                   const LogChanges& changes) {
  const bool news = changes.all ||
                    std::ranges::any_of(changes.topics, [&](const auto& topic) { return offers(topic, now); }) ||
                    std::ranges::any_of(changes.partitions, [&](const auto& each) { return offers(each.first, now); });
  if (now < due_ && !news) return std::nullopt;
  sent_at_ = now;
  due_ = now + broadcast_period;
  uplink::TopicList offered = list;
  std::erase_if(offered.topics, [&](const uplink::TopicEntry& topic) { return !offers(topic.name, now); });
  return offered;
}

}  // namespace edgelog::gateway
