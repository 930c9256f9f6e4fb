// Which of the server's resends a subscriber has stored before, and what it reports where it cannot tell.
#include <fmt/format.h>

#include <utility>

#include "common/base/log.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/inputs/mqtt_input.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t held_bytes_max = 16 << 20;
constexpr Duration resends_pause = seconds(2);  // MQTT does not mark the last one
constexpr Duration doubles_shown_for = seconds(7 * 86'400LL);

}  // namespace

bool MqttInput::may_come_again(const mqtt::Publish& packet) const {
  return packet.qos != mqtt::Qos::at_most_once && options_.session_expiry.value() > 0;
}

StoredPackets::Packet MqttInput::mark_of(const mqtt::Publish& packet) {
  return {packet.id, static_cast<std::uint32_t>(mqtt::digest_of(packet.topic, packet.payload)), packet.duplicate};
}

// Messages with QoS 0 overtake a queue anyway.
bool MqttInput::message(const mqtt::Publish& packet, std::size_t payload_bytes) {
  forget_lost_session();
  if (!may_come_again(packet)) return deal_with(packet, payload_bytes);
  return hold(packet, payload_bytes) || (release_held() && deal_with(packet, payload_bytes));
}

bool MqttInput::hold(const mqtt::Publish& packet, std::size_t payload_bytes) {
  const bool is_decided = held_.run.size() < held_.messages.size();
  if (!packet.duplicate || stopping_ || is_decided) return false;
  held_.run.push_back(mark_of(packet));
  if (!packets_.needs_longer(held_.run, held_.bytes >= held_bytes_max)) {
    held_.run.clear();
    return false;
  }
  if (held_.messages.empty()) held_.after = session_.last_message();
  held_.messages.emplace_back(packet, payload_bytes);
  held_.bytes += packet.payload.size();
  held_.grown_at = io::boottime_now();
  return true;
}

// False: some still wait for room.
bool MqttInput::release_held() {
  if (!held_.run.empty()) packets_.needs_longer(std::exchange(held_.run, {}), true);
  for (; !held_.messages.empty(); held_.messages.pop_front())
    if (!deal_with(held_.messages.front().packet, held_.messages.front().payload_bytes)) return false;
  held_.bytes = 0;
  return true;
}

// The session counts them as taken, and would not offer them again.
void MqttInput::stop_holding() {
  if (held_.messages.empty()) return;
  release_held();
  commit_taken();
  ask_when_durable();
}

void MqttInput::review_resends(Instant now) {
  if (held_.run.empty() || now - held_.grown_at >= resends_pause) stop_holding();
  if (doubles_.count > 0 && driver_.core().best_time(driver_.now()) - doubles_.until > doubles_shown_for) doubles_ = {};
}

void MqttInput::count_doubles() {
  const auto more = static_cast<std::int64_t>(packets_.take_doubles());
  if (more == 0) return;
  const WallMillis now = driver_.core().best_time(driver_.now());
  doubles_ = {doubles_.count + more, doubles_.count > 0 ? doubles_.from : now, now};
  if (!std::exchange(warned_of_resends_, true)) LOG(warning, "input {}: {}", name_, doubles_note());
}

std::string MqttInput::doubles_note() const {
  return fmt::format(
      "up to {} messages may be stored twice, from {} to {}: {} seems to resend from more than {} messages back, and "
      "their payloads do not tell them from new ones; upgrade that server (Mosquitto 2.0.11 does so, 2.0.20 does not)",
      doubles_.count, text::format_iso8601(doubles_.from), text::format_iso8601(doubles_.until), address_,
      StoredPackets::window);
}

std::string MqttInput::Doubles::encoded() const { return fmt::format("{} {} {}", count, from.value(), until.value()); }

MqttInput::Doubles MqttInput::Doubles::decoded(std::string_view note) {
  const auto next = [&] { return text::to_number<std::int64_t>(text::take_until(note, ' ')).value_or(0); };
  return {next(), WallMillis{next()}, WallMillis{next()}};
}

}  // namespace edgelog::agent
