#include "edge-agent/adapters/command_receivers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/io/loop.h"
#include "edge-agent/commands/dispatcher.h"
#include "edge-agent/mapping/hubs/hub_status.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t followed_receivers_max = 2 * commands::Dispatcher::pending_max;
constexpr int questions_refused_max = 2;
constexpr Duration question_pause = seconds(3), mute_after = seconds(10);

// Zigbee2MQTT, "MQTT Topics and Messages". The versions that publish their info also answer requests.
constexpr std::string_view bridge_state = "/bridge/state", bridge_info = "/bridge/info",
                           bridge_question = "/bridge/request/health_check",
                           bridge_answer = "/bridge/response/health_check";

// Empty if the topic has another ending.
std::string with_other_ending(std::string_view topic, std::string_view from, std::string_view to) {
  return topic.ends_with(from) ? std::string(topic.substr(0, topic.size() - from.size())).append(to) : "";
}

// The status comes last, so that its snapshot does too.
std::vector<std::string> topics_of_receiver(const std::string& status) {
  if (!status.ends_with(bridge_state)) return {status};
  return {with_other_ending(status, bridge_state, bridge_info), with_other_ending(status, bridge_state, bridge_answer),
          status};
}

}  // namespace

CommandReceivers::Followed& CommandReceivers::find(const std::string& status_topic) {
  if (const auto known = followed_.find(status_topic); known != followed_.end()) return known->second;
  if (followed_.size() >= followed_receivers_max) {
    const auto idle = std::ranges::min_element(followed_, {}, [](const auto& one) { return one.second.needed_at; });
    for (const std::string& topic : topics_of_receiver(idle->first)) session_.unsubscribe(topic);
    followed_.erase(idle);
  }
  for (const std::string& topic : topics_of_receiver(status_topic))
    session_.subscribe({.text = topic, .qos = mqtt::Qos::at_most_once, .retained = true, .optional = true});
  return followed_.emplace(status_topic, Followed{commands::Receiver(io::boottime_now())}).first->second;
}

std::string CommandReceivers::obstacle(const std::string& status_topic, bool needs_proof) {
  const Instant now = io::boottime_now();
  Followed& one = find(status_topic);
  one.needed_at = now;
  one.mute_at = std::min(one.mute_at, now + mute_after);
  const std::string question = with_other_ending(status_topic, bridge_state, bridge_question);
  const bool may_ask = !question.empty() && questions_refused_ < questions_refused_max;
  const bool needs_answer = needs_proof || one.receiver.is_offline();
  if (needs_answer && may_ask && one.receiver.is_worth_asking() && now >= one.ask_at && question_ == 0) {
    if (const auto ticket = session_.publish(question, {})) question_ = *ticket;
    one.ask_at = now + question_pause;
  }
  const std::string_view why = one.receiver.obstacle(now, needs_proof, may_ask);
  return why.empty() ? "" : fmt::format("its receiver {} ({})", why, status_topic);
}

bool CommandReceivers::is_mute(const std::string& status_topic) const {
  const auto one = followed_.find(status_topic);
  return one != followed_.end() && !one->second.has_spoken && one->second.needed_at >= one->second.mute_at;
}

// A server may send snapshots before its last SUBACK, so what has come already stays.
void CommandReceivers::connected() {
  for (auto& [topic, one] : followed_) one.receiver.subscribed(io::boottime_now());
}

// Some servers refuse a publish by ending the connection.
void CommandReceivers::disconnected() {
  if (std::exchange(question_, 0) != 0) ++questions_refused_;
  for (auto& [topic, one] : followed_) {
    one.receiver = commands::Receiver(io::boottime_now());
    one.mute_at = never;
  }
}

void CommandReceivers::message(const mqtt::Publish& packet) {
  const auto bridge = [&](std::string_view ending) {
    return followed_.find(with_other_ending(packet.topic, ending, bridge_state));
  };
  for (const std::string_view ending : {bridge_state, bridge_info, bridge_answer})
    if (const auto one = bridge(ending); one != followed_.end() && !packet.payload.empty())
      one->second.has_spoken = true;
  if (const auto one = bridge(bridge_info); one != followed_.end()) one->second.receiver.can_answer();
  if (const auto one = bridge(bridge_answer); one != followed_.end() && !packet.retain) one->second.receiver.answered();
  const auto known = followed_.find(packet.topic);
  if (known == followed_.end()) return;
  if (const auto online = says_online(as_text(packet.payload)))
    known->second.receiver.said(io::boottime_now(), *online, packet.retain);
}

void CommandReceivers::published(std::uint64_t ticket, std::uint8_t reason) {
  if (ticket != question_) return;
  question_ = 0;
  questions_refused_ = reason == mqtt::reason::not_authorised ? questions_refused_max : 0;
}

}  // namespace edgelog::agent
