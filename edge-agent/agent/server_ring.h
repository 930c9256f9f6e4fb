#pragma once
// The MQTT servers that an agent may use, and which is next. Each address of a name counts as a server. Pure.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::agent {

struct ServerName {
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const ServerName&) const = default;
};

// HOST, HOST:PORT, an IPv6 address, or [IPV6]:PORT.
Result<ServerName> parse_server(std::string_view text, std::uint16_t default_port);
// Of the settings uplink.servers, or else uplink.host, which may list several separated by commas.
Result<std::vector<ServerName>> parse_servers(const std::vector<std::string>& servers, const std::string& host,
                                              std::uint16_t default_port);

struct ServerAddress {
  ServerName name;
  std::string address;  // empty: the name is enough, since a resolver that prefers IPv4 has no choice
  bool operator==(const ServerAddress&) const = default;
};

class ServerRing {
 public:
  // `spread` picks the first server, so that sites with the same list share the load.
  ServerRing(std::vector<ServerName> names, std::uint32_t spread);

  const std::vector<ServerName>& names() const { return names_; }
  // The numeric addresses of names()[index]. A lookup that found none changes nothing.
  void resolved(std::size_t index, std::vector<std::string> addresses);
  std::size_t size() const { return servers().size(); }
  ServerAddress next();

 private:
  std::vector<ServerAddress> servers() const;

  std::vector<ServerName> names_;
  std::vector<std::vector<std::string>> addresses_;  // by name
  std::uint32_t spread_;
  ServerAddress last_;
};

}  // namespace edgelog::agent
