#pragma once
// The ports for Kafka clients, from the settings `listen`, `listeners`, their advertised addresses and [tls].
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/server/settings.h"
#include "common/net/tcp_server.h"

namespace edgelog::broker {

// As the operator wrote them.
struct ListenerConfig {
  std::string listen, advertised;
  std::vector<std::string> listeners, advertised_listeners;
  std::string superuser_password_file;
  std::string certificate_file, key_file, client_ca_file;
};

struct Listeners {
  struct Port {
    ListenerSettings settings;  // without a name: `listen`
    io::Entrance entrance;
  };
  std::vector<Port> ports;  // at least one; `listen` comes first
  std::string superuser_password;

  const Port* open() const { return ports.front().settings.address.listener.empty() ? &ports.front() : nullptr; }
  std::vector<ListenerSettings> guarded() const;  // all others
  std::vector<io::Entrance> entrances() const;
};

// Reads the files too. The errors name the setting and the remedy.
Result<Listeners> read_listeners(const ListenerConfig& config);

}  // namespace edgelog::broker
