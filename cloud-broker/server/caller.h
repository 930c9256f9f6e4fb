#pragma once
// Who sends a request and through which listener, and where a listener's clients reach a broker.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace edgelog::broker {

struct Caller {
  std::string host;       // "/1.2.3.4", as Kafka shows it
  std::string listener;   // empty: the setting `listen`, which has no access control
  std::string principal;  // "User:alice"; empty: it has not logged in
  bool superuser = false;

  static Caller unchecked(std::string host) { return {std::move(host), {}, "User:ANONYMOUS", true}; }
  std::string_view address() const { return std::string_view(host).substr(host.starts_with('/') ? 1 : 0); }
};

struct Advertised {
  std::string listener;
  std::string host;  // empty: where the client reached the broker
  std::int32_t port = 0;
  static void describe(auto& v, auto& m) {
    v.field(m.listener);
    v.field(m.host);
    v.field(m.port);
  }
};

}  // namespace edgelog::broker
