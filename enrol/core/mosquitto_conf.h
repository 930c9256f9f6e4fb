#pragma once
// Reads and extends a mosquitto.conf that an operator may have edited. Pure.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::enrol {

struct Listener {
  std::string host;  // empty: all addresses
  std::uint16_t port = 0;
  std::map<std::string, std::string> options = {};  // those between its line and the next listener's

  std::string option(const std::string& name) const { return options.contains(name) ? options.at(name) : ""; }
  bool has_tls() const { return options.contains("certfile"); }
};

std::vector<Listener> listeners_of(std::string_view conf);
// The first listener with, or without, TLS.
std::optional<Listener> find_listener(std::string_view conf, bool tls);
std::optional<Listener> listener_on_port(std::string_view conf, std::uint16_t port);
// The value of each line that sets this option.
std::vector<std::string> option_values(std::string_view conf, std::string_view name);

// Refuses what Mosquitto would accept, but what keeps sites apart no longer or lets revoked ones in. `folder` has
// Mosquitto's files, and `path` names `conf` in errors.
Status check_safeguards(std::string_view conf, const std::string& folder, const std::string& path);

// `conf` with one more listener, which is like `model` but on another port.
std::string with_listener_like(std::string_view conf, const Listener& model, std::uint16_t port);
// `conf` with the access list and the passwords of `copies` instead of those of `folder`. Line numbers stay.
std::string conf_for_copies(std::string_view conf, const std::string& folder, const std::string& copies);

}  // namespace edgelog::enrol
