#pragma once
// An HTTP proxy that opens TCP tunnels (RFC 9110, 9.3.6): its setting, and the texts of the exchange with it. Pure.
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/port/links.h"

namespace edgelog::io {

struct Proxy {
  Address address = {};         // an empty host means that there is no proxy
  std::string login = {};       // USER:PASSWORD, or empty
  std::string exceptions = {};  // hosts and domains that are dialled directly, as in the variable no_proxy

  // [http://][USER:PASSWORD@]HOST[:PORT][/], with %XX in the login. The error never repeats the login.
  static Result<Proxy> parse(std::string_view url);

  bool serves(std::string_view host) const;
  std::string name() const;  // "proxy HOST:PORT", for messages
  std::string tunnel_request(const Address& target) const;
  // What is wrong with the head of the proxy's answer, with the remedy; empty if the tunnel is open.
  std::string tunnel_problem(std::string_view head, const Address& target) const;
};

}  // namespace edgelog::io
