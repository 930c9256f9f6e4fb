// The agent's own messages to devices: confirmations and commands. Each goes once, to clients that are connected now.
#include <algorithm>
#include <utility>

#include "edge-agent/adapters/inputs/own_server.h"

namespace edgelog::agent {

bool OwnServer::can_receive(const Client& client, std::string_view topic, Bytes payload) const {
  return client.session.phase() == ProxySession::Phase::connected && !client.session.device_gone() &&
         !client.congested && client.held_for_round <= durable_round_ && client.stand_in->has_room(topic, payload);
}

void OwnServer::publish(std::string_view topic, Bytes payload) {
  for (const auto& [connection, qos] : sessions_.subscribers_of(topic)) {
    Client& client = clients_.at(connection);
    if (!can_receive(client, topic, payload)) continue;
    client.stand_in->deliver(topic, payload, false);
    ports_.mark(connection);
  }
}

DeviceSessions::Subscribers OwnServer::receivers_of(const DeviceCommand& command) const {
  if (command.topic.empty() || command.topic.find_first_of("+#") != std::string::npos) return {};
  DeviceSessions::Subscribers all = sessions_.subscribers_of(command.topic);
  std::erase_if(all, [&](const auto& one) {
    const Client& client = clients_.at(one.first);
    return std::ranges::count(command.logins, *client.session.hello().user) == 0 ||
           !can_receive(client, command.topic, as_bytes(command.payload));
  });
  return all;
}

bool OwnServer::give(const DeviceCommand& command, std::function<void(CommandFate)> done) {
  const DeviceSessions::Subscribers receivers = receivers_of(command);
  if (receivers.empty()) return false;
  const auto given = std::make_shared<Given>(Given{std::move(done)});
  const Instant until = io::boottime_now() + std::max(command.expires_in, seconds(1));
  for (const auto& [connection, qos] : receivers) {
    Client& client = clients_.at(connection);
    const std::uint16_t id = client.stand_in->deliver(command.topic, as_bytes(command.payload), qos > 0);
    limit_delivery(connection, std::max(command.expires_in, seconds(1)));
    ports_.mark(connection);
    if (id == 0) continue;
    client.awaited.emplace(id, Awaited{given, until});
    ++given->unanswered;
  }
  if (given->unanswered == 0) {
    given->unanswered = 1;
    answered(*given, CommandFate::sent_without_ack);
  } else {
    given->in_doubt = given->unanswered < receivers.size();  // one with QoS 0 may obey what the others refuse
    overdue_.wake_at(overdue_at_ = std::min(overdue_at_, until));
  }
  return true;
}

void OwnServer::answered(Given& command, CommandFate fate) {
  --command.unanswered;
  command.in_doubt = command.in_doubt || fate == CommandFate::unknown;
  if (!command.done || (fate != CommandFate::acknowledged && command.unanswered > 0)) return;
  if (fate != CommandFate::acknowledged && command.in_doubt) fate = CommandFate::unknown;
  ports_.loop.post([alive = std::weak_ptr(alive_), done = std::exchange(command.done, {}), fate] {
    if (!alive.expired()) done(fate);
  });
}

// TCP would go on trying to bring an expired command to a device that has lost its network.
void OwnServer::limit_delivery(std::uint64_t connection, Duration longest) {
  Client& client = clients_.at(connection);
  client.delivery_limit = client.limited_until == never ? longest : std::min(client.delivery_limit, longest);
  client.limited_until = io::boottime_now() + longest + seconds(5);  // The kernel's timer is coarse.
  ports_.limit_delivery(connection, client.delivery_limit);
  overdue_.wake_at(overdue_at_ = std::min(overdue_at_, client.limited_until));
}

void OwnServer::dismiss_overdue() {
  const Instant now = io::boottime_now();
  overdue_at_ = never;
  for (auto& [connection, client] : clients_) {
    if (client.limited_until <= now) {
      client.limited_until = never;
      ports_.limit_delivery(connection, Duration{0});
    }
    overdue_at_ = std::min(overdue_at_, client.limited_until);
    Instant first = never;
    for (const auto& [id, awaited] : client.awaited) first = std::min(first, awaited.until);
    if (first > now) {
      overdue_at_ = std::min(overdue_at_, first);
      continue;
    }
    for (auto& [id, awaited] : client.awaited) {
      answered(*awaited.command, CommandFate::unknown);
      awaited = {std::make_shared<Given>(Given{{}, 1}), never};  // its PUBACK may still be among the last packets
    }
    client.session.device_closed();
    dismiss(connection, mqtt::reason::implementation_specific, "did not acknowledge a command before it expired");
  }
  overdue_.wake_at(overdue_at_);
}

}  // namespace edgelog::agent
