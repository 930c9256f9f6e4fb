#pragma once
// Machines and what runs between them. A machine's process can be killed, or stopped with what comes queueing up.
// Messages of a connection arrive in order; where the way is cut, they wait, as TCP sends them again until it heals.
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/prng.h"
#include "common/port/clients.h"
#include "common/port/links.h"
#include "tests/sim/cluster/events.h"

namespace edgelog::sim::cluster {

inline constexpr int brokers = 3;                // unless a Net has another size
inline constexpr int outside = 5, machines = 6;  // `outside`: where clients are

class ServerPort;

class Net {
 public:
  Net(Events& events, Prng& random, int size = brokers) : events_(events), random_(random), size_(size) {}
  int size() const { return size_; }  // in brokers

  // ---- Machines
  // Does it then, unless the process of today is gone; after the pause, where the process is stopped.
  void run_on(int machine, Instant when, Events::Action what);
  void start(int machine) { machines_[at(machine)].up = true; }
  // `silently`: the power is gone, and nobody tells the other ends.
  void kill(int machine, bool silently);
  void pause(int machine) { machines_[at(machine)].paused = true; }
  void resume(int machine);
  bool up(int machine) const { return machines_[at(machine)].up; }
  bool paused(int machine) const { return machines_[at(machine)].paused; }

  // ---- Ways
  void cut(int from, int to) { cut_[at(from)][at(to)] = true; }
  void isolate(int broker);  // from the other brokers, not from clients
  void heal();
  bool whole() const;
  std::int64_t bytes_per_second = 0;  // of answers between brokers, on each connection; 0: unlimited

  // ---- Connections
  void listen(int machine, std::uint16_t port, ServerPort& server) { servers_[{machine, port}] = &server; }
  LinkId dial(int from, const Address& to, LinkEvents& events);
  void send(LinkId link, Buffer frame);
  void close_link(LinkId link);
  void reply(ConnectionId connection, Ticket ticket, std::optional<Buffer> frame);
  void close_connection(ConnectionId connection);
  void close_all(const ServerPort& server);

  std::uint64_t messages = 0;

 private:
  enum Direction { forth = 0, back = 1 };
  struct Connection {
    int from, to;
    LinkEvents* events;
    ServerPort* server;
    std::uint64_t server_life = 0;
    bool dialer_open = true, server_open = false;
    std::array<Instant, 2> latest{};
    std::uint64_t tickets = 0, answered = 0;
    std::map<std::uint64_t, std::optional<Buffer>> answers;  // in the order of requests they go out
  };
  struct Machine {
    bool up = false, paused = false;
    std::uint64_t life = 0;
    std::deque<Events::Action> held;
  };
  struct Stalled {
    std::uint64_t connection;
    Direction direction;
    Events::Action arrive;
  };

  static std::size_t at(int machine) { return static_cast<std::size_t>(machine); }
  void transmit(std::uint64_t number, Direction direction, Events::Action arrive);
  void trickle(std::uint64_t number, std::size_t bytes);
  void accept(std::uint64_t number);
  void take(std::uint64_t number, Buffer frame);
  void end(std::uint64_t number, Direction to, const std::string& why);
  Connection* find(std::uint64_t number);
  void forget_if_over(std::uint64_t number);

  Events& events_;
  Prng& random_;
  int size_;
  std::array<Machine, machines> machines_;
  std::array<std::array<bool, machines>, machines> cut_{};
  std::vector<Stalled> stalled_;
  std::map<std::pair<int, std::uint16_t>, ServerPort*> servers_;
  std::map<std::uint64_t, Connection> connections_;
  std::uint64_t next_ = 1;
};

// A listening port as the broker sees it.
class ServerPort final : public Clients {
 public:
  ServerPort(Net& net, int machine, std::uint16_t port) : net_(net) { net.listen(machine, port, *this); }
  Service* service = nullptr;  // none: the process does not listen
  bool accepts = true;         // new connections

  void respond(ConnectionId connection, Ticket request, Reply reply) override {
    Buffer whole;
    for (const Buffer& part : reply.parts) append(whole, part);
    net_.reply(connection, request, std::move(whole));
  }
  void no_response(ConnectionId connection, Ticket request) override { net_.reply(connection, request, std::nullopt); }
  void close(ConnectionId connection) override { net_.close_connection(connection); }
  std::size_t room() const override { return 1 << 30; }

 private:
  Net& net_;
};

class LinkPort final : public Links {
 public:
  LinkPort(Net& net, int machine) : net_(net), machine_(machine) {}
  LinkId dial(const Address& address, LinkEvents& events) override { return net_.dial(machine_, address, events); }
  void send(LinkId link, Buffer frame) override { net_.send(link, std::move(frame)); }
  std::size_t unsent(LinkId) const override { return 0; }
  void close(LinkId link) override { net_.close_link(link); }

 private:
  Net& net_;
  int machine_;
};

}  // namespace edgelog::sim::cluster
