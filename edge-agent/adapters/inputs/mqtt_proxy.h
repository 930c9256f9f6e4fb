#pragma once
// An input that devices connect to: an MQTT port in front of the site's MQTT server. Subscriptions, retained messages
// and access lists stay the server's; the acknowledgement of an event waits until the event is durable in the agent's
// log. Without such a server, an OwnServer answers the devices. docs/connect/inputs.md says what that guarantees. Loop
// thread.
//
// Handlers only tell a session what happened, and mark it. work() then writes, stores and closes, once per turn.
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/mqtt/io/mqtt_client.h"
#include "common/net/connect_probe.h"
#include "common/net/listener.h"
#include "edge-agent/adapters/inputs/device_command.h"
#include "edge-agent/adapters/inputs/proxy_store.h"

namespace edgelog::agent {

class LoginGate;
class OwnServer;

struct MqttProxyOptions {
  std::string host = "127.0.0.1";  // where it listens
  std::uint16_t port = 1883;       // 0: any, see port()
  io::TlsOptions tls;              // of that port
  io::MqttOptions server;          // the site's; user and password are for the confirmations of devices with a ring
  bool check_access = true;        // false: protocol version and QoS pass unchanged
  bool checks_logins = false;      // by a LoginGate
  std::string users_file;          // not empty: there is no server, and these users may log in
  std::size_t connections_max = 10'000;
  ProxyStoreOptions store;
};

struct MqttProxyCounts {
  Gauge connections, waiting_bytes;
  Counter refused;       // connections above the limit
  Counter faults;        // connections that were ended for what the device sent, or for not sending it
  Counter cut_off;       // connections that the server ended while the device used them
  Counter missed_wills;  // that the server may have published, but that are no events
  Counter denied;        // events that the server refused
};

class MqttProxy : public Inlet {
 public:
  MqttProxy(io::Loop& loop, MqttProxyOptions options, Intake& intake, Driver& driver);
  ~MqttProxy() override;
  void restore(const InputRows& rows);
  Status start();
  std::uint16_t port() const { return listener_.port(); }
  void stop();        // the port is closed, and nothing more is taken
  bool idle() const;  // everything that was taken is durable, and acknowledged
  // Call it repeatedly after stop(). Once idle, it lets the devices close first: one whose write fails would discard
  // the acknowledgements that it has not read, and send those events again.
  void leave();
  bool has_left() const;

  void durable(std::uint64_t round) override;
  void confirm(std::string_view device, std::string_view incarnation, std::int64_t through) override;
  void resume() override;

  bool answers_itself() const { return own_ != nullptr; }
  // Whether a client with one of the command's logins is connected, subscribes to its topic and has room for it.
  bool can_give(const DeviceCommand& command) const;
  // Sends it once to each such client. `done` is called once, in a later turn, unless this object is gone by then.
  // False: there is no such client, and `done` is never called.
  bool give(const DeviceCommand& command, std::function<void(CommandFate)> done);

  std::vector<std::string> notes() const;  // what is off, but works
  const Counter* wrong_logins() const;     // null with a server
  const std::string& problem() const { return problem_; }
  bool lacks_server() const { return unreachable_; }
  const MqttProxyCounts& counts() const { return counts_; }

 private:
  struct Connection;

  void accept(std::unique_ptr<io::Stream> stream, const std::string& peer);
  void connect_in_turn(Connection& c);
  void dial(Connection& c, bool ask);
  std::shared_ptr<InFlight> admit(Connection& c, std::string_view id);
  void server_closed(Connection& c);
  void mark(std::uint64_t connection);
  void work_soon();
  void work();
  void serve(Connection& c);
  void regulate(Connection& c);
  void release_successor(Connection& c);
  void end(Connection& c);
  void complain(const std::string& who, std::string_view what);
  void fault(const Connection& c, std::string_view what);
  void tend();
  void probe_server();
  void say(const std::string& server_problem);

  io::Loop& loop_;
  const MqttProxyOptions options_;
  const std::string name_, address_;
  Intake& intake_;
  Driver& driver_;
  ProxyStore store_;
  const std::shared_ptr<io::TlsContext> tls_, server_tls_;
  io::Listener listener_;
  io::Alarm tender_;
  io::ConnectProbe probe_;
  std::unique_ptr<io::MqttClient> confirmer_;  // where devices have a ring
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
  std::unique_ptr<OwnServer> own_;               // null with a server
  std::unique_ptr<LoginGate> gate_;              // may be null
  std::map<std::string, std::uint64_t> newest_;  // connection, by login
  std::set<std::uint64_t> marked_, held_;        // `held_`: paused or deferring until the log takes more
  std::shared_ptr<bool> work_posted_;            // null: it is not
  std::uint64_t last_connection_ = 0;
  std::size_t input_bytes_ = 0;  // of all sessions
  MqttProxyCounts counts_;
  log::RateLimit complaints_{5, seconds(10)};
  std::string problem_, server_problem_, tls_problem_;
  bool stopping_ = false, leaving_ = false, probing_ = false, unreachable_ = false, server_spoke_5_ = false;
  bool warned_of_version_ = false, warned_of_stranger_ = false;
};

}  // namespace edgelog::agent
