#pragma once
// An input that devices connect to: an MQTT port in front of the site's MQTT server. Every packet passes, so that
// subscriptions, retained messages, wills and access lists stay the server's; the acknowledgement of an event waits
// until the event is durable in the agent's log. docs/inputs.md says what that guarantees. Loop thread.
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/mqtt/io/mqtt_client.h"
#include "common/net/connect_probe.h"
#include "common/net/listener.h"
#include "edge-agent/agent/intake.h"
#include "edge-agent/proxy/proxy_session.h"

namespace edgelog::agent {

struct MqttProxyOptions {
  std::string host = "127.0.0.1";  // where it listens
  std::uint16_t port = 1883;       // 0: any, see port()
  io::MqttOptions server;          // the site's; user and password are for the confirmations of devices with a ring
  std::size_t connections_max = 10'000;
  std::size_t memory_bytes_max = 64 << 20;  // of packets that wait for the server or the log, of all devices
  std::size_t device_bytes_max = 1 << 20;   // of one: then no more is read from it
};

struct MqttProxyCounts {
  Gauge connections, waiting_bytes;
  Counter refused;  // connections above the limit
  Counter faults;   // connections that were ended for what the device sent, or for not sending it
};

class MqttProxy : public Inlet {
 public:
  MqttProxy(io::Loop& loop, MqttProxyOptions options, Intake& intake, Driver& driver);
  ~MqttProxy() override;
  Status start();
  std::uint16_t port() const { return listener_.port(); }
  void stop();        // the port is closed, and nothing more is taken
  bool idle() const;  // everything that was taken is durable, and acknowledged

  void durable(std::uint64_t round) override;
  void confirm(std::string_view device, std::string_view incarnation, std::int64_t through) override;
  void resume() override;

  const std::string& trouble() const { return trouble_; }
  const MqttProxyCounts& counts() const { return counts_; }

 private:
  struct Client;
  struct Connection;
  using ClientRef = std::shared_ptr<Client>;

  void accept(std::unique_ptr<io::Stream> stream, const std::string& peer);
  std::shared_ptr<InFlight> admit(Connection& connection, std::string_view id);
  void device_sent(Connection& connection, Bytes data);
  std::size_t server_sent(Connection& connection, Bytes data);
  void device_closed(Connection& connection);
  void server_closed(Connection& connection);
  void find_out_why();
  void forward(Connection& connection);
  void leave(Connection& connection);
  void end(Connection& connection);
  void fault(Connection& connection, std::string_view what);
  void count(Connection& connection);
  void count(Client& client);
  void look_after_memory(Connection& connection);
  void read_on();
  void store_soon(const ClientRef& client);
  void store();
  bool store(const ClientRef& client);
  void forget(const Client& client);
  void forget_some();
  void sweep();
  void say(const std::string& trouble);

  io::Loop& loop_;
  const MqttProxyOptions options_;
  const std::string name_, address_;
  Intake& intake_;
  Driver& driver_;
  io::Listener listener_;
  io::Alarm sweeper_;
  io::ConnectProbe probe_;
  std::unique_ptr<io::MqttClient> confirmer_;  // where devices have a ring
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<Connection>> ended_;         // they may still be on the stack
  std::map<std::string, ClientRef, std::less<>> clients_;  // by client id, also of some that are gone
  std::deque<std::string> gone_;                           // the longest gone first
  std::deque<ClientRef> to_store_, blocked_;
  std::deque<std::pair<std::uint64_t, ClientRef>> rounds_;  // who waits for which round
  std::set<std::uint64_t> paused_;                          // connections that are not read from
  std::uint64_t last_connection_ = 0, round_ = 0;
  std::size_t waiting_bytes_ = 0, taken_events_ = 0;  // `taken`: and not durable
  ProxyOutput out_;                                   // empty between calls
  MqttProxyCounts counts_;
  log::RateLimit complaints_{5, seconds(10)};
  std::string trouble_;
  bool stopping_ = false, probing_ = false;
};

}  // namespace edgelog::agent
