#pragma once
// The kinds of input. Each is one InputKind, defined in input_kind_NAME.cc and listed at the end of this file. Other
// code asks a kind what it does, and never for its name. Loop thread.
#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/table.h"

namespace edgelog::io {
class Loop;
}

namespace edgelog::agent {

struct AgentConfig;
struct InputConfig;
struct InputRows;
class Driver;
class Intake;
class Mapping;
class MqttInput;
class MqttProxy;
class SessionNotes;
class SiteCoverage;
class StatusBoard;
class StdinInput;
class TopicProbe;

// What an input is opened with. The references outlive it.
struct InputPorts {
  io::Loop& loop;
  Driver& driver;
  Intake& intake;      // takes each message
  StatusBoard& board;  // the input adds itself
  SessionNotes& sessions;
  const AgentConfig& agent;
  const std::function<void()>& ended;  // for a kind that `ends`
};

// The running part of an input, which receives messages and delivers them to its Intake.
class OpenInput {
 public:
  virtual ~OpenInput() = default;

  virtual Status start() = 0;
  virtual void stop() = 0;                    // it takes nothing more
  virtual bool idle() const { return true; }  // after stop(): what was under way is done
  virtual void restore(const InputRows&) {}   // before start(), with what the agent's log holds
  virtual void tend() {}                      // about once a second
  virtual void watch(SiteCoverage&) {}        // likewise: it reports when it could not receive
  // Its mapping has changed. During a trial there are two, the former one first.
  virtual void use_mappings(const std::vector<std::shared_ptr<const Mapping>>&) {}
  virtual void close() {}  // an order has removed it

  // For what inputs do together, such as sharing a server's topics. Null in other kinds.
  virtual MqttInput* subscriber() { return nullptr; }
  virtual TopicProbe* probe() { return nullptr; }
  virtual MqttProxy* proxy() { return nullptr; }
  virtual const StdinInput* stdin_input() const { return nullptr; }
};

struct InputKind {
  std::string_view name;      // the value of `kind` in [[input]]
  bool speaks_mqtt = false;   // so it can carry commands
  bool subscribes = false;    // to `filters`, at `host` and `port`; its server waits for each acknowledgement
  bool listens = false;       // at `listen`
  bool reads_lines = false;   // its messages have the topic `line`
  bool ends = false;          // with its data, and the agent with it; there is at most one such input
  bool senders_hang = false;  // instead of keeping their messages, while a stream blocks

  // Reads its own keys of [[input]], after those that all kinds have. Null: it has none.
  void (*read_settings)(const config::Table& table, InputConfig& input) = nullptr;
  // Where messages wait for it, by which it is recognised under a new name. It is stored. Null: nothing waits.
  std::string (*address)(const InputConfig& input) = nullptr;
  std::unique_ptr<OpenInput> (*open)(const InputConfig& input, const InputPorts& ports) = nullptr;
};

template <class Open>
std::unique_ptr<OpenInput> open_input(const InputConfig& input, const InputPorts& ports) {
  return std::make_unique<Open>(input, ports);
}

extern const InputKind subscriber_kind, proxy_kind, http_kind, stdin_kind, socket_kind;
inline constexpr std::array input_kinds{&subscriber_kind, &proxy_kind, &http_kind, &stdin_kind, &socket_kind};

}  // namespace edgelog::agent
