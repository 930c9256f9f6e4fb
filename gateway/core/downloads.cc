#include "gateway/core/downloads.h"

#include <algorithm>
#include <utility>

#include "common/uplink/last_question.h"

namespace edgelog::gateway {
namespace {

// Ten megabytes or a thousand parts a second leave the MQTT server's one thread to the events.
constexpr std::size_t round_bytes_max = 512 << 10, part_cost_min = 10 << 10;
constexpr Duration download_round = milliseconds(50), block_failure_pause = milliseconds(200);
constexpr std::size_t downloading_sites_max = 200'000, stored_downloads_max = 10'000, cached_blocks_max = 512;
// A gateway that has just gained a shard may not have read the order that another one has sent.
constexpr Duration order_doubt = seconds(2), cache_idle_max = seconds(60);

}  // namespace

void Downloads::ordered(const std::string& agent, std::optional<Ordered> order) {
  orders_.erase(agent);
  if (order && orders_.size() < downloading_sites_max) orders_.emplace(agent, std::move(*order));
}

void Downloads::stored(const std::string& sha256, std::optional<fleet::StoredDownload> download) {
  stored_.erase(sha256);
  if (download && stored_.size() < stored_downloads_max) stored_.emplace(sha256, std::move(*download));
}

void Downloads::caught_up(Instant now) {
  std::erase_if(doubted_, [&](const std::string& agent) {
    Open& open = open_.at(agent);
    ++open.reads;  // The first may have begun before the request came.
    open.settled = uplink::is_last_question(open.request) ? open.reads >= 2 : now - open.since >= order_doubt;
    if (open.settled) turns_.push_back(agent);
    return open.settled;
  });
  if (!is_idle(now)) return;
  blocks_.clear();
  block_ages_.clear();
}

bool Downloads::is_idle(Instant now) const { return open_.empty() && now - requested_at_ >= cache_idle_max; }

void Downloads::forget_log() {
  orders_.clear();
  stored_.clear();
  for (auto& [agent, open] : open_) open.settled = false;
}

void Downloads::requested(Instant now, const std::string& agent, uplink::DownloadRequest request) {
  requested_at_ = now;
  const auto found = open_.find(agent);
  if (found == open_.end()) {
    if (open_.size() >= downloading_sites_max) return;
    open_.emplace(agent, Open{std::move(request), now});
    turns_.push_back(agent);
  } else if (found->second.request.order == request.order &&
             uplink::is_last_question(found->second.request) == uplink::is_last_question(request)) {
    found->second.request = std::move(request);
  } else {
    found->second = {std::move(request), now};
  }
}

std::optional<Downloads::Needed> Downloads::block_for(const Ordered& order, const Open& open) const {
  const auto found = stored_.find(order.download);
  if (found == stored_.end() || open.request.position >= found->second.download.bytes) return std::nullopt;
  const std::int64_t index = open.request.position / uplink::download_block_bytes;
  Needed needed{fleet::block_key(order.download, index), Offset{found->second.offset + index}};
  if (needed.key == open.lost_block) return std::nullopt;
  return needed;
}

void Downloads::end_turn() {
  open_.erase(turns_.front());
  turns_.pop_front();
}

std::optional<Offset> Downloads::send(Instant now, const Publish& publish) {
  if (now >= round_end_) {
    round_end_ = now + download_round;
    round_bytes_ = 0;
  }
  while (send_due() <= now) {
    const std::string& agent = turns_.front();
    const Open& open = open_.at(agent);
    const auto order = orders_.find(agent);
    const bool is_ordered = order != orders_.end() && order->second.hash == open.request.order;
    if ((!is_ordered || uplink::is_last_question(open.request)) && !open.settled) {
      doubted_.insert(agent);
      turns_.pop_front();
      continue;
    }
    uplink::DownloadPart part{open.request.order, open.request.position,
                              is_ordered ? uplink::PartState::missing : uplink::PartState::withdrawn};
    if (const auto needed = is_ordered ? block_for(order->second, open) : std::nullopt) {
      const auto cached = blocks_.find(needed->key);
      if (cached == blocks_.end()) {
        fetching_ = needed->key;
        return needed->offset;
      }
      const std::string_view bytes = cached->second;
      const auto at = std::min(static_cast<std::size_t>(part.position % uplink::download_block_bytes), bytes.size());
      part.bytes = as_bytes(bytes.substr(at, static_cast<std::size_t>(open.request.length)));
      if (!part.bytes.empty()) part.state = uplink::PartState::sent;
    }
    if (round_bytes_ >= round_bytes_max || !publish(agent, uplink::encode(part))) {
      send_at_ = round_end_;
      break;
    }
    round_bytes_ += std::max(part.bytes.size(), part_cost_min);
    bytes_sent_.add(part.bytes.size());
    end_turn();
  }
  return std::nullopt;
}

void Downloads::block(std::string_view key, std::string_view bytes) {
  if (std::ssize(bytes) > uplink::download_block_bytes || !blocks_.emplace(key, bytes).second) return;
  block_ages_.emplace_back(key);
  if (block_ages_.size() <= cached_blocks_max) return;
  blocks_.erase(block_ages_.front());
  block_ages_.pop_front();
}

void Downloads::fetched(Instant now, bool passed) {
  std::string key = std::exchange(fetching_, std::nullopt).value_or("");
  if (blocks_.contains(key)) return;
  if (passed) {
    open_.at(turns_.front()).lost_block = std::move(key);
    return;
  }
  end_turn();
  send_at_ = now + block_failure_pause;
}

}  // namespace edgelog::gateway
