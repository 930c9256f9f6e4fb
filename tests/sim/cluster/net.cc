#include "tests/sim/cluster/net.h"

#include <algorithm>

#include "common/wire/header.h"

namespace edgelog::sim::cluster {

void Net::run_on(int machine, Instant when, Events::Action what) {
  events_.at(when, [this, machine, life = machines_[at(machine)].life, what = std::move(what)]() mutable {
    Machine& on = machines_[at(machine)];
    if (on.life != life || !on.up) return;
    if (on.paused)
      on.held.push_back(std::move(what));
    else
      what();
  });
}

void Net::resume(int machine) {
  Machine& on = machines_[at(machine)];
  on.paused = false;
  for (auto& each : std::exchange(on.held, {})) run_on(machine, events_.now(), std::move(each));
}

void Net::kill(int machine, bool silently) {
  Machine& on = machines_[at(machine)];
  on.up = on.paused = false;
  ++on.life;
  on.held.clear();
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, connection] : connections_)
    if (connection.from == machine || connection.to == machine) numbers.push_back(number);
  for (const std::uint64_t number : numbers) {
    Connection* const connection = find(number);
    if (connection == nullptr) continue;
    const bool dialed = connection->from == machine;
    (dialed ? connection->dialer_open : connection->server_open) = false;
    if (!silently) end(number, dialed ? forth : back, "connection reset");
    forget_if_over(number);
  }
}

void Net::isolate(int broker) {
  for (int other = 0; other < size_; ++other) {
    if (other == broker) continue;
    cut(broker, other);
    cut(other, broker);
  }
}

void Net::heal() {
  cut_ = {};
  for (auto& each : std::exchange(stalled_, {})) transmit(each.connection, each.direction, std::move(each.arrive));
}

bool Net::whole() const {
  return std::all_of(cut_.begin(), cut_.end(),
                     [](const auto& row) { return !std::count(row.begin(), row.end(), true); });
}

Net::Connection* Net::find(std::uint64_t number) {
  const auto found = connections_.find(number);
  return found != connections_.end() ? &found->second : nullptr;
}

void Net::forget_if_over(std::uint64_t number) {
  const Connection* const connection = find(number);
  if (connection != nullptr && !connection->dialer_open && !connection->server_open) connections_.erase(number);
}

void Net::transmit(std::uint64_t number, Direction direction, Events::Action arrive) {
  Connection* const connection = find(number);
  if (connection == nullptr) return;
  const int from = direction == forth ? connection->from : connection->to;
  const int to = direction == forth ? connection->to : connection->from;
  if (cut_[at(from)][at(to)]) {
    stalled_.push_back({number, direction, std::move(arrive)});
    return;
  }
  ++messages;
  Instant& latest = connection->latest[direction];
  latest = std::max(latest, events_.now() + microseconds(random_.between(30, random_.chance(1, 50) ? 5'000 : 300)));
  events_.at(latest, std::move(arrive));
}

// The other end learns that it is over.
void Net::end(std::uint64_t number, Direction to, const std::string& why) {
  transmit(number, to, [this, number, to, why] {
    Connection* const connection = find(number);
    if (connection == nullptr) return;
    const int machine = to == forth ? connection->to : connection->from;
    run_on(machine, events_.now(), [this, number, to, why] {
      Connection* const over = find(number);
      if (over == nullptr) return;
      bool& open = to == forth ? over->server_open : over->dialer_open;
      if (!std::exchange(open, false)) return;
      ServerPort* const server = over->server;
      LinkEvents* const events = over->events;
      forget_if_over(number);
      if (to == back) return events->closed(LinkId{number}, why);
      if (server->service != nullptr) server->service->closed(ConnectionId{number});
    });
  });
}

LinkId Net::dial(int from, const Address& to, LinkEvents& events) {
  const std::uint64_t number = next_++;
  const int machine = std::stoi(to.host);
  connections_.emplace(number, Connection{from, machine, &events, servers_.at({machine, to.port})});
  transmit(number, forth, [this, number] { accept(number); });
  return LinkId{number};
}

void Net::accept(std::uint64_t number) {
  Connection* const connection = find(number);
  if (connection == nullptr) return;
  const Machine& on = machines_[at(connection->to)];
  const ServerPort& server = *connection->server;
  if (!on.up || server.service == nullptr || !server.accepts) return end(number, back, "connection refused");
  connection->server_open = true;
  connection->server_life = on.life;
  run_on(connection->to, events_.now(), [this, number] {
    const Connection* const opened = find(number);
    if (opened != nullptr && opened->server_open)
      opened->server->service->opened(ConnectionId{number}, std::to_string(opened->from));
  });
  transmit(number, back, [this, number] {  // the kernel's answer: also of a process that is stopped
    const Connection* const known = find(number);
    if (known == nullptr) return;
    run_on(known->from, events_.now(), [this, number] {
      const Connection* const opened = find(number);
      if (opened != nullptr && opened->dialer_open) opened->events->opened(LinkId{number});
    });
  });
}

void Net::send(LinkId link, Buffer frame) {
  const std::uint64_t number = link.value();
  transmit(number, forth, [this, number, frame = std::move(frame)]() mutable { take(number, std::move(frame)); });
}

void Net::take(std::uint64_t number, Buffer frame) {
  const Connection* const connection = find(number);
  if (connection == nullptr) return;
  const Machine& on = machines_[at(connection->to)];
  // A machine that has started again knows nothing of it.
  if (!on.up || on.life != connection->server_life) return end(number, back, "connection reset");
  run_on(connection->to, events_.now(), [this, number, frame = std::move(frame)]() mutable {
    Connection* const to = find(number);
    if (to == nullptr || !to->server_open) return;
    const Ticket ticket{to->tickets++};
    to->server->service->request(ConnectionId{number}, ticket,
                                 MutableBytes(frame).subspan(static_cast<std::size_t>(wire::frame_size_bytes)));
  });
}

// Delays the next answer on a slow link, and reports each packet of it.
void Net::trickle(std::uint64_t number, std::size_t bytes) {
  constexpr std::int64_t packet = 1'500;
  Connection& connection = *find(number);
  if (bytes_per_second == 0 || connection.from == outside) return;
  for (std::size_t sent = packet; sent < bytes; sent += packet) {
    Instant& latest = connection.latest[back];
    latest = std::max(latest, events_.now()) + microseconds(packet * 1'000'000 / bytes_per_second);
    run_on(connection.from, latest, [this, number] {
      const Connection* const to = find(number);
      if (to != nullptr && to->dialer_open) to->events->receiving(LinkId{number});
    });
  }
}

void Net::reply(ConnectionId id, Ticket ticket, std::optional<Buffer> frame) {
  const std::uint64_t number = id.value();
  Connection* const connection = find(number);
  if (connection == nullptr || !connection->server_open) return;
  connection->answers.emplace(ticket.value(), std::move(frame));
  while (!connection->answers.empty() && connection->answers.begin()->first == connection->answered) {
    auto next = connection->answers.extract(connection->answers.begin());
    ++connection->answered;
    if (!next.mapped()) continue;
    trickle(number, next.mapped()->size());
    transmit(number, back, [this, number, answer = std::move(*next.mapped())] {
      const Connection* const known = find(number);
      if (known == nullptr) return;
      if (!known->dialer_open) return end(number, forth, "connection reset");
      run_on(known->from, events_.now(), [this, number, answer] {
        const Connection* const to = find(number);
        if (to != nullptr && to->dialer_open) to->events->received(LinkId{number}, answer);
      });
    });
  }
}

void Net::close_link(LinkId link) {
  Connection* const connection = find(link.value());
  if (connection == nullptr || !std::exchange(connection->dialer_open, false)) return;
  end(link.value(), forth, "closed");
  forget_if_over(link.value());
}

void Net::close_connection(ConnectionId id) {
  Connection* const connection = find(id.value());
  if (connection == nullptr || !std::exchange(connection->server_open, false)) return;
  end(id.value(), back, "closed by the broker");
  connection->server->service->closed(id);
  forget_if_over(id.value());
}

void Net::close_all(const ServerPort& server) {
  std::vector<ConnectionId> open;
  for (const auto& [number, connection] : connections_)
    if (connection.server == &server && connection.server_open) open.emplace_back(number);
  for (const ConnectionId each : open) close_connection(each);
}

}  // namespace edgelog::sim::cluster
