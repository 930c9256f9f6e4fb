#include "enrol/core/mosquitto_conf.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::enrol {
namespace {

struct ConfLine {
  std::string_view whole, name, value;
};

std::vector<ConfLine> lines_of_conf(std::string_view conf) {
  std::vector<ConfLine> lines;
  while (!conf.empty()) {
    const std::string_view whole = text::take_until(conf, '\n');
    std::string_view rest = text::trim(whole.substr(0, whole.find('\r')));
    const std::string_view name = text::take_until(rest, ' ');
    lines.push_back({whole, name, text::trim(rest)});
  }
  return lines;
}

}  // namespace

std::vector<Listener> listeners_of(std::string_view conf) {
  std::vector<Listener> listeners;
  for (auto [whole, name, value] : lines_of_conf(conf)) {
    if (name == "listener") {
      const auto port = text::number_in<std::uint16_t>(text::take_until(value, ' '));
      listeners.push_back({std::string(text::trim(value)), port});
    } else if (!listeners.empty() && !name.empty() && !name.starts_with('#')) {
      listeners.back().options[std::string(name)] = value;
    }
  }
  std::erase_if(listeners, [](const Listener& listener) { return listener.port == 0; });  // a Unix socket
  return listeners;
}

std::optional<Listener> find_listener(std::string_view conf, bool tls) {
  for (Listener& listener : listeners_of(conf))
    if (listener.has_tls() == tls && listener.option("protocol") != "websockets") return std::move(listener);
  return std::nullopt;
}

std::optional<Listener> listener_on_port(std::string_view conf, std::uint16_t port) {
  for (Listener& listener : listeners_of(conf))
    if (listener.port == port) return std::move(listener);
  return std::nullopt;
}

std::vector<std::string> option_values(std::string_view conf, std::string_view name) {
  std::vector<std::string> values;
  for (const ConfLine& line : lines_of_conf(conf))
    if (line.name == name) values.emplace_back(line.value);
  return values;
}

Status check_safeguards(std::string_view conf, const std::string& folder, const std::string& path) {
  const auto refuse = [&](std::string_view what) { return Error{Code::invalid, fmt::format("{}: {}", path, what)}; };
  if (!find_listener(conf, false)) return refuse("expected a listener without TLS, such as the gateway's");
  for (const auto& [option, file] : {std::pair{"acl_file", "acl"}, std::pair{"password_file", "passwd"}})
    if (option_values(conf, option).empty() && option_values(conf, "include_dir").empty())
      return refuse(fmt::format("expected the line \"{} {}/{}\", which keeps sites apart", option, folder, file));
  const std::vector<std::string> separate = option_values(conf, "per_listener_settings");
  const bool per_listener = !separate.empty() && separate.back() == "true";
  for (const Listener& listener : listeners_of(conf)) {
    const auto lacks = [&](std::string_view line, std::string_view purpose) {
      return refuse(fmt::format("expected \"{}\" for port {}, which {}", line, listener.port, purpose));
    };
    const bool for_sites = listener.option("cafile") == folder + "/ca.pem";
    if (per_listener &&
        (for_sites ? listener.option("acl_file") != folder + "/acl" : listener.option("acl_file").empty()))
      return lacks(fmt::format("acl_file {}/acl", folder), "needs its own line with per_listener_settings true");
    if (for_sites && listener.option("require_certificate") == "true" && listener.option("crlfile").empty())
      return lacks(fmt::format("crlfile {}/crl.pem", folder), "keeps revoked sites out");
  }
  return Ok{};
}

std::string with_listener_like(std::string_view conf, const Listener& model, std::uint16_t port) {
  std::string out =
      fmt::format("{}\n# Sites. Port {} stays open for those that have not heard of this one yet.\n", conf, model.port);
  out += fmt::format("listener {} {}\n", port, model.host);
  for (const char* name : {"cafile", "capath", "certfile", "keyfile", "crlfile", "require_certificate",
                           "use_identity_as_username", "use_username_as_clientid", "tls_version", "ciphers",
                           "ciphers_tls1.3", "max_connections", "socket_domain", "bind_interface"})
    if (model.options.contains(name)) out += fmt::format("{} {}\n", name, model.option(name));
  return out;
}

std::string conf_for_copies(std::string_view conf, const std::string& folder, const std::string& copies) {
  std::string out;
  for (const auto& [whole, name, value] : lines_of_conf(conf)) {
    const bool copied =
        (name == "acl_file" && value == folder + "/acl") || (name == "password_file" && value == folder + "/passwd");
    out += copied ? fmt::format("{} {}{}\n", name, copies, value.substr(folder.size())) : fmt::format("{}\n", whole);
  }
  return out;
}

}  // namespace edgelog::enrol
