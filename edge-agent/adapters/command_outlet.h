#pragma once
// The way from the agent to the devices of one input: the site's MQTT server, or the agent's own port where there is
// none. Nothing is queued, retained or sent twice here. Loop thread.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/io/loop.h"
#include "common/mqtt/io/mqtt_options.h"
#include "edge-agent/commands/dispatcher.h"

namespace edgelog::agent {

class MqttProxy;

class CommandOutlet {
 public:
  // Neither is called from within a call of the outlet.
  struct Handlers {
    std::function<void(std::uint64_t ticket, const commands::Delivery&)> delivered;
    std::function<void()> connected;
  };

  virtual ~CommandOutlet() = default;
  // Both as in commands::Dispatcher::Ports.
  virtual std::string obstacle(const commands::Publication& publication) const = 0;
  virtual void publish(std::uint64_t ticket, const commands::Publication& publication, Duration time_left) = 0;
  // Why no command at all can go this way; empty: they can.
  virtual std::string problem() const { return {}; }
};

// Whether the agent itself subscribes to a topic at the server, which then acknowledges what nobody else gets.
enum class OwnSubscription : std::uint8_t { none, ending, lasting };
struct OutletServer {
  io::MqttOptions options;
  std::vector<std::string> status_topics;  // of receivers, as far as they are known before the first command
  std::function<OwnSubscription(std::string_view topic)> own_subscription;
  std::function<bool(std::string_view status_topic)> has_spoken = {};  // to an input, also before this start
};

// It connects at once, as a client of its own. It needs MQTT 5, since 3.1.1 has no expiry for a message.
std::unique_ptr<CommandOutlet> outlet_to_server(io::Loop& loop, OutletServer server, CommandOutlet::Handlers handlers);
// `proxy` has no server, and outlives the outlet.
std::unique_ptr<CommandOutlet> outlet_to_devices(MqttProxy& proxy, CommandOutlet::Handlers handlers);

// What a server's PUBACK with this reason code says of a command.
commands::Delivery delivery_of_puback(std::uint8_t reason);

}  // namespace edgelog::agent
