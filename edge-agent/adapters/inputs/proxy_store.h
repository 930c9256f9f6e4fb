#pragma once
// Moves the events of the proxy's clients into the log, and bounds the memory of those that have to wait. A client
// stays here after its connection ends, while there is something to store or a resend to recognise. Loop thread.
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "edge-agent/adapters/inputs/bridged_state.h"
#include "edge-agent/adapters/inputs/read_ahead.h"
#include "edge-agent/agent/intake.h"
#include "edge-agent/proxy/in_flight.h"

namespace edgelog::agent {

struct ProxyClient {
  // User and client id: a server may let several users have the same id.
  using Name = std::pair<std::string, std::string>;
  Name name;
  std::string host;  // of its latest connection
  InFlight in_flight;
  std::uint64_t connection = 0;  // 0: none
  std::uint64_t last_round = 0;  // that has made something of it durable
  std::size_t counted_bytes = 0;
  bool overdue = false;  // to be forgotten once its events are durable
  enum class Queue : std::uint8_t { none, ready, blocked } queue = Queue::none;
};

struct ProxyStoreOptions {
  std::size_t memory_bytes_max = 64 << 20;   // of waiting events, of all clients
  std::size_t client_bytes_max = 1 << 20;    // of one, while the log is only slow: then it is not read
  std::size_t stranded_bytes_max = 4 << 20;  // of one, while the log is full: then events are dropped or deferred
  std::string bridged_path = {};             // see BridgedState
  bool has_subscribers = true;               // a server passes events on
};

class ProxyStore {
 public:
  using ClientRef = std::shared_ptr<ProxyClient>;
  enum class Pressure : std::uint8_t { none, pause, defer };

  ProxyStore(ProxyStoreOptions options, Intake& intake, Driver& driver, Inlet& inlet);
  ~ProxyStore() { save_at_times(save_at_); }

  void restore(const InputRows& rows);
  ClientRef find(const ProxyClient::Name& name);  // or makes it
  void changed(const ClientRef& client);
  void disconnected(const ClientRef& client);
  Pressure pressure(const ProxyClient& client) const;

  void store();   // offers the events of all changed clients to the log
  void resume();  // the next store() includes the blocked ones
  // Makes the next store() commit at once what the driver has got. Returns the round that will be durable then.
  std::uint64_t commit_soon();
  void durable(std::uint64_t round, const std::function<void(std::uint64_t connection, Bytes acks)>& acknowledge);
  void save_at_times(Instant now);
  // Call it repeatedly during a stop. A client that has not read its last PUBACKs resends those events to the next run.
  void save_pubacks();

  bool idle() const { return ready_.empty() && blocked_.empty() && rounds_.empty(); }
  std::size_t bytes() const { return bytes_; }

 private:
  bool store(const ClientRef& client);
  ClientRef restored_client(std::string_view user, std::string_view client_id);
  void restore_pubacks(std::string_view entries);
  bool store_notes(ProxyClient& client);
  void forget(ProxyClient& client);
  bool needs_commit_now(const ProxyClient& client);
  Outcome deliver(const InFlight::Event& event);
  bool finds_alarm(ProxyClient& client);
  bool log_is_full(const ProxyClient& client) const;
  bool exceeds(const ProxyClient& client, std::size_t limit) const;
  void shed(ProxyClient& client);
  void count(ProxyClient& client);
  void forget_if_done(const ProxyClient& client);

  const ProxyStoreOptions options_;
  Intake& intake_;
  Driver& driver_;
  Inlet& inlet_;
  BridgedState bridged_;
  std::unique_ptr<ReadAhead> read_ahead_;  // while clients wait for room
  const std::string notes_name_ = intake_.options().identity + "/qos2";
  const std::string pubacks_name_ = intake_.options().identity + "/pubacks";
  std::optional<std::uint64_t> pubacks_saved_in_;  // a round
  InputNotes notes_;                               // of all clients: see InFlight::Note
  std::map<ProxyClient::Name, ClientRef> clients_;
  std::deque<ProxyClient::Name> gone_;  // the longest gone first
  std::deque<ClientRef> ready_, blocked_;
  std::deque<std::pair<std::uint64_t, ClientRef>> rounds_;  // who waits for which round
  std::uint64_t round_ = 0;
  std::size_t bytes_ = 0;
  Instant save_at_{};
  bool unsettled_ = false;  // the driver got something since the last store()
  bool hurried_ = false;
  log::RateLimit complaints_{1, seconds(60)};
};

}  // namespace edgelog::agent
