#include "edge-agent/agent/server_ring.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/config/quantity.h"

namespace edgelog::agent {
namespace {

bool is_ipv4(const std::string& address) { return address.find(':') == std::string::npos; }

}  // namespace

Result<ServerName> parse_server(std::string_view text, std::uint16_t default_port) {
  const Error wrong{Code::invalid, fmt::format("expected HOST, HOST:PORT or [IPV6]:PORT, got \"{}\"{}", text,
                                               text.find("://") != std::string_view::npos
                                                   ? "; leave out the scheme, and set uplink.tls for mqtts"
                                                   : "")};
  if (text.empty() || text.find_first_of("/ ,@") != std::string_view::npos) return wrong;
  const bool brackets = text.front() == '[';
  if (!brackets && std::count(text.begin(), text.end(), ':') != 1) return ServerName{std::string(text), default_port};
  const auto endpoint =
      config::parse_endpoint(text.back() == ']' ? fmt::format("{}:{}", text, default_port) : std::string(text));
  if (!endpoint || endpoint->port == 0) return wrong;
  return ServerName{endpoint->host, endpoint->port};
}

Result<std::vector<ServerName>> parse_servers(const std::vector<std::string>& servers, const std::string& host,
                                              std::uint16_t default_port) {
  const char* const key = servers.empty() ? "uplink.host" : "uplink.servers";
  std::vector<ServerName> names;
  for (const std::string& list : servers.empty() ? std::vector{host} : servers)
    for (std::size_t from = 0, to = 0; from <= list.size(); from = to + 1) {
      to = std::min(list.find(',', from), list.size());
      auto name = parse_server(std::string_view(list).substr(from, to - from), default_port);
      if (!name) return Error{Code::invalid, fmt::format("{}: {}", key, name.error().what)};
      names.push_back(std::move(*name));
    }
  return names;
}

ServerRing::ServerRing(std::vector<ServerName> names, std::uint32_t spread)
    : names_(std::move(names)), addresses_(names_.size()), spread_(spread) {
  ASSERT(!names_.empty());
}

void ServerRing::resolved(std::size_t index, std::vector<std::string> addresses) {
  if (addresses.empty()) return;
  std::sort(addresses.begin(), addresses.end());  // DNS rotates them
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  addresses_.at(index) = std::move(addresses);
}

// The IPv6 addresses of names that have several come last: usually they are the same machines again.
std::vector<ServerAddress> ServerRing::servers() const {
  std::vector<ServerAddress> all;
  const auto add = [&all](ServerAddress server) {
    if (std::find(all.begin(), all.end(), server) == all.end()) all.push_back(std::move(server));
  };
  for (std::size_t i = 0; i < names_.size(); ++i) {
    const auto& addresses = addresses_[i];
    if (addresses.size() <= 1) {
      add({names_[i], ""});
      continue;
    }
    const bool one_ipv4 = std::count_if(addresses.begin(), addresses.end(), is_ipv4) == 1;
    for (const std::string& address : addresses) add({names_[i], one_ipv4 && is_ipv4(address) ? "" : address});
  }
  std::stable_partition(all.begin(), all.end(), [](const ServerAddress& each) { return is_ipv4(each.address); });
  return all;
}

ServerAddress ServerRing::next() {
  const auto all = servers();
  const auto last = static_cast<std::size_t>(std::find(all.begin(), all.end(), last_) - all.begin());
  const auto preferred = static_cast<std::size_t>(
      std::count_if(all.begin(), all.end(), [](const ServerAddress& each) { return is_ipv4(each.address); }));
  last_ = all[last < all.size() ? (last + 1) % all.size() : spread_ % (preferred > 0 ? preferred : all.size())];
  return last_;
}

}  // namespace edgelog::agent
