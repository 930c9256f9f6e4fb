#pragma once
// What an MqttProxy with `server = "none"` has in place of the site's MQTT server: it logs clients in, gives each
// ProxySession a StandIn, stores lasting sessions in the log, and delivers the agent's own messages. Loop thread.
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/net/strangers.h"
#include "edge-agent/adapters/inputs/device_command.h"
#include "edge-agent/adapters/inputs/device_logins.h"
#include "edge-agent/adapters/inputs/proxy_store.h"
#include "edge-agent/proxy/proxy_session.h"
#include "edge-agent/proxy/recent_examples.h"
#include "edge-agent/proxy/stand_in.h"

namespace edgelog::agent {

struct OwnServerOptions {
  std::string users_file;
  std::size_t strangers_max = 1024;  // connections that have not logged in
};

class OwnServer {
 public:
  struct Ports {
    io::Loop& loop;
    const Intake& intake;
    Driver& driver;
    ProxyStore& store;
    std::function<void(std::uint64_t connection)> mark;                      // the proxy serves it in a later turn
    std::function<void(std::uint64_t connection, Duration)> limit_delivery;  // as in common/net/delivery_limit.h
  };

  OwnServer(const OwnServerOptions& options, Ports ports);
  void restore(const InputRows& rows);
  Status start() { return logins_.start(); }
  void tend(Instant now);  // every few seconds

  // `session` lives until closed().
  void opened(std::uint64_t connection, const std::string& address, ProxySession& session);
  // After each read from a client that has no CONNACK yet. Dismisses it if it holds too much without a login.
  void limit_memory(std::uint64_t connection);
  // For a session that is `introduced`. The first call begins the check; a wrong login dismisses the session.
  bool has_logged_in(std::uint64_t connection);
  struct Takeover {
    std::uint64_t earlier, later;  // connections with the same user and client id
  };
  void note(Takeover takeover);
  void connect(std::uint64_t connection);
  // Gives the session the answers to what it has sent. `congested`: the device does not read what it has been sent.
  void exchange(std::uint64_t connection, Instant now, bool congested);
  std::size_t held_bytes(std::uint64_t connection) const;
  void closed(std::uint64_t connection);
  void durable(std::uint64_t round);

  void publish(std::string_view topic, Bytes payload);  // with QoS 0, to every subscriber that has room
  bool can_give(const DeviceCommand& command) const { return !receivers_of(command).empty(); }
  bool give(const DeviceCommand& command, std::function<void(CommandFate)> done);

  const std::string& problem() const { return logins_.problem(); }
  std::vector<std::string> notes() const;
  const Counter& wrong_logins() const { return wrong_logins_; }

 private:
  struct Given {
    std::function<void(CommandFate)> done;  // empty once it is called
    std::size_t unanswered = 0;
    bool in_doubt = false;
  };
  struct Awaited {
    std::shared_ptr<Given> command;
    Instant until;
  };
  struct Client {
    ProxySession& session;
    std::string address;
    bool checked = false, congested = false;
    std::string hash = {};  // of its user in the file, once it has logged in
    std::size_t stranger_bytes = 0;
    std::optional<Instant> took_over_at = {};  // from another address
    std::optional<StandIn> stand_in = {};
    std::uint64_t held_for_round = 0;
    std::map<std::uint16_t, Awaited> awaited = {};  // commands, by packet id
    Duration delivery_limit{0};                     // the shortest of the commands that may still be in its socket
    Instant limited_until = never;
  };

  void dismiss(std::uint64_t connection, std::uint8_t reason, std::string why);
  void forget_stranger(std::uint64_t connection);
  void finish_login(std::uint64_t connection, const std::string& hash);
  void turn_away(std::uint64_t connection, std::uint8_t reason, const std::string& what);
  std::string missed_note() const;
  bool store_sessions();
  // own_server_delivery.cc
  bool can_receive(const Client& client, std::string_view topic, Bytes payload) const;
  DeviceSessions::Subscribers receivers_of(const DeviceCommand& command) const;
  void answered(Given& command, CommandFate fate);
  void limit_delivery(std::uint64_t connection, Duration longest);
  void dismiss_overdue();

  const Ports ports_;
  const std::string notes_name_, spare_id_prefix_;
  DeviceLogins logins_;
  io::Strangers strangers_;
  std::size_t stranger_bytes_ = 0;
  DeviceSessions sessions_;
  InputNotes notes_;
  std::map<std::uint64_t, Client> clients_;
  std::set<std::uint64_t> held_;  // until their session is durable
  std::uint64_t sessions_round_ = 0, durable_round_ = 0;
  Counter wrong_logins_;
  RecentExamples refusals_, shared_ids_;
  bool warned_of_missed_ = false;
  Instant overdue_at_ = never;
  io::Alarm overdue_{ports_.loop, [this] { dismiss_overdue(); }};
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace edgelog::agent
