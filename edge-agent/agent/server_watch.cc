#include "edge-agent/agent/server_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/uplink/names.h"
#include "common/uplink/unconfirmed.h"

namespace edgelog::agent {
namespace {

constexpr Duration puback_timeout = seconds(6);
constexpr std::size_t small_publish_bytes = 8 << 10;  // crosses a link of 16 kbit/s within that
constexpr Duration answer_timeout = seconds(8);       // covers a leader election and one resend
// A gateway sends the topic list every 10 s while a large batch is on its way up.
constexpr Duration one_list_timeout = seconds(12), lists_timeout = seconds(30);
constexpr Duration question_timeout_max = seconds(20);  // the agent has asked twice by then
// Paho reads nothing while a publish overflows the socket's buffer, so silence during its transfer means nothing.
constexpr std::size_t deafening_publish_bytes = 768 << 10, slow_link_bytes_per_second = 16'000;
// A new connection to the same server helps only if the old one is dead, and burdens a server that is just slow.
constexpr Duration redial_timeout = seconds(10);
// More waiting bytes than this are an upload. Fewer are on their way at any time, also to a frozen server's kernel.
constexpr std::uint64_t upload_bytes_min = 4 << 10;
constexpr std::size_t timeout_doublings_max = 4;
// Beyond this, the probe would follow most batches, and their resend timer would start too early.
constexpr Duration unconfirmed_round_trip_max = seconds(1);
// Transfers that take longer show their progress through TCP.
constexpr std::int64_t allowed_transfer_ms_max = 30'000;
// About twice what a new connection takes: its pauses, its round trips, and the bytes of TLS and the first heartbeat.
constexpr std::int64_t clogged_ms = 15'000, clogged_round_trips = 12, clogged_bytes = 10'000;

}  // namespace

void ServerWatch::connected(Instant now) {
  publishes_.clear();
  requests_.clear();
  listed_at_.reset();
  asked_at_ = never;
  unconfirmed_.reset();
  was_answered_ = false;
  unanswered_ = 0;
  deaf_until_ = {};
  delivered_ = deaf_until_delivered_ = delivered_before_oldest_ = 0;
  upload_.clear();
  too_slow_since_ = never;
  stuck_since_ = never;
  connected_at_ = heard_at_ = now;
}

void ServerWatch::sent(Instant now, std::uint64_t ticket, std::size_t bytes, const std::string& topic) {
  if (publishes_.empty()) delivered_before_oldest_ = delivered_;
  publishes_[ticket] = {now, bytes, topic};
  if (bytes > deafening_publish_bytes) {
    deaf_until_ = now + seconds(static_cast<std::int64_t>(bytes / slow_link_bytes_per_second));
    deaf_until_delivered_ = delivered_ + bytes;
  }
  if (topic.empty()) return;
  requests_.try_emplace(topic);
  ++unanswered_;
}

bool ServerWatch::may_skip_puback(std::size_t bytes) const {
  return bytes <= uplink::unconfirmed_bytes_max && was_answered_ && requests_.empty() && unanswered_ == 0 &&
         publishes_.empty() && link_.round_trip < unconfirmed_round_trip_max;
}

void ServerWatch::sent_without_puback(Instant now, std::uint64_t ticket, std::size_t bytes, const std::string& topic) {
  sent(now, ticket, bytes, topic);
  unconfirmed_ = ticket;
}

bool ServerWatch::needs_probe(Instant now) const {
  if (!unconfirmed_ || publishes_.rbegin()->first != *unconfirmed_) return false;
  return now - publishes_.rbegin()->second.at >= uplink::unconfirmed_timeout;
}

void ServerWatch::take_unconfirmed() {
  const auto publish = publishes_.extract(std::exchange(unconfirmed_, std::nullopt).value_or(0));
  if (!publish) return;
  const auto request = requests_.find(publish.mapped().topic);
  if (request != requests_.end()) request->second.taken_at = std::min(request->second.taken_at, publish.mapped().at);
}

void ServerWatch::taken(Instant now, std::uint64_t ticket) {
  heard_at_ = now;
  if (unconfirmed_ && *unconfirmed_ <= ticket) take_unconfirmed();
  const auto publish = publishes_.extract(ticket);
  if (!publish) return;
  delivered_before_oldest_ = delivered_;
  if (publish.mapped().asks) asked_at_ = std::min(asked_at_, now);
  if (publish.mapped().bytes > deafening_publish_bytes) deaf_until_ = now;
  const auto request = requests_.find(publish.mapped().topic);
  if (request != requests_.end()) request->second.taken_at = std::min(request->second.taken_at, now);
}

void ServerWatch::answered(Instant now, const std::string& topic, std::string passing_error) {
  heard_at_ = now;
  was_answered_ = true;
  if (unanswered_ > 0) --unanswered_;
  if (unconfirmed_ && publishes_.at(*unconfirmed_).topic == topic) take_unconfirmed();
  if (passing_error.empty()) {
    requests_.erase(topic);
    if (unresolved_ && unresolved_->topic == topic) resolve();
  } else if (const auto request = requests_.find(topic); request != requests_.end()) {
    request->second.error = std::move(passing_error);
  }
}

void ServerWatch::asked(std::uint64_t ticket) { publishes_.at(ticket).asks = true; }

void ServerWatch::listed(Instant now) {
  listed_at_ = heard_at_ = now;
  asked_at_ = never;
  if (requests_.empty()) unanswered_ = 0;
  forgive(now);
}

void ServerWatch::forgive(Instant now) {
  if (!unresolved_ || !listed_at_ || asked_at_ != never) return;
  const bool needs_no_answer = now - connected_at_ > lists_timeout && !requests_.contains(unresolved_->topic);
  if (unresolved_->topic.empty() || needs_no_answer) resolve();
}

void ServerWatch::transferred(Instant now, std::uint64_t delivered, std::uint64_t waiting) {
  const bool moves = delivered > std::exchange(delivered_, delivered);
  stuck_since_ = waiting == 0 ? never : moves ? now : std::min(stuck_since_, now);
  if (moves && waiting > upload_bytes_min) heard_at_ = now;
  if (delivered >= deaf_until_delivered_) deaf_until_ = std::min(deaf_until_, now);
  if (waiting <= upload_bytes_min) return upload_.clear();
  upload_.push_back({now, delivered});
  while (upload_.size() > 1 && now - upload_[1].at >= pace_span()) upload_.pop_front();
}

// Long enough that one lost packet does not decide the pace.
Duration ServerWatch::pace_span() const { return Duration{seconds(4).value() + 4 * link_.round_trip.value()}; }

// The pace must stay low for a while, since the first moments after a stall look like a slow link.
bool ServerWatch::is_clogged(Instant now, std::int64_t bytes) {
  too_slow_since_ = is_pace_too_slow(bytes) ? std::min(too_slow_since_, now) : never;
  return too_slow_since_ != never && now - too_slow_since_ >= Duration{pace_span().value() / 2};
}

// A connection that delivers nothing is left to the timeouts.
bool ServerWatch::is_pace_too_slow(std::int64_t bytes) const {
  if (upload_.empty() || upload_.back().at - upload_.front().at < pace_span()) return false;
  const auto moved = static_cast<std::int64_t>(upload_.back().bytes - upload_.front().bytes);
  const std::int64_t left = bytes - static_cast<std::int64_t>(delivered_ - delivered_before_oldest_);
  return moved > 0 && (left - clogged_bytes) * to_millis(upload_.back().at - upload_.front().at) / moved >
                          clogged_ms + clogged_round_trips * to_millis(link_.round_trip);
}

void ServerWatch::resolve() {
  unresolved_.reset();
  moves_ = 0;
}

// Two round trips leave time for TCP to repeat a lost packet.
Duration ServerWatch::allowance(std::size_t bytes) const {
  const std::int64_t rate = link_.bytes_per_second;
  const std::int64_t transfer_ms = rate > 0 ? static_cast<std::int64_t>(bytes) * 1000 / rate : 0;
  return milliseconds(2 * to_millis(link_.round_trip) + std::min(transfer_ms, allowed_transfer_ms_max));
}

std::optional<ServerWatch::Stall> ServerWatch::stall(Instant now, std::int64_t timeout_factor, bool only_server) const {
  const auto late = [&](Instant since, Duration limit, std::size_t bytes = 0) {
    return now >= std::max(since, deaf_until_) + Duration{limit.value() * timeout_factor} + allowance(bytes);
  };
  if (!publishes_.empty()) {
    const Publish& oldest = publishes_.begin()->second;
    const Duration small = only_server ? redial_timeout : puback_timeout;
    if (late(std::max(oldest.at, heard_at_), oldest.bytes <= small_publish_bytes ? small : one_list_timeout,
             oldest.bytes))
      return Stall{"the server does not respond: check that it runs, and the link to it", oldest.topic, true};
  }
  if (stuck_since_ != never && now >= stuck_since_ + Duration{redial_timeout.value() * timeout_factor} + allowance(0))
    return Stall{"nothing gets through to the server: the link is down, or a router has dropped the connection", "",
                 true};
  for (const auto& [topic, request] : requests_) {
    if (!late(request.taken_at, answer_timeout)) continue;
    const std::string what = request.error.empty() ? "stay unanswered" : "fail with " + request.error;
    return Stall{fmt::format("batches for {} {}: see /readyz of the gateway and the brokers", topic, what), topic};
  }
  if (listed_at_ ? asked_at_ != never && late(asked_at_, question_timeout_max) : late(connected_at_, one_list_timeout))
    return Stall{
        "no gateway has told the topics: is one running, does it reach the brokers, and may this agent read its "
        "topic below edgelog/1/ack?",
        ""};
  return std::nullopt;
}

bool ServerWatch::gives_up(Instant now, std::size_t servers) {
  auto found = stall(now, std::int64_t{1} << std::min(moves_ / servers, timeout_doublings_max), servers == 1);
  if (!found || (servers == 1 && !found->silent)) return false;
  if (!unresolved_ || !found->topic.empty()) unresolved_ = std::move(found);
  ++moves_;
  return true;
}

}  // namespace edgelog::agent
