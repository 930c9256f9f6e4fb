#include "connect/adapters/mysql/address.h"

#include <optional>

#include "common/text/host.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::connect::mysql {
namespace {

// Unlike in a form, a + stands for itself.
std::string decoded(std::string_view part) {
  std::string escaped;
  for (const char c : part) escaped += c == '+' ? std::string("%2B") : std::string(1, c);
  return text::percent_decoded(escaped);
}

Status read_authority(std::string_view authority, Address& address) {
  const std::size_t at = authority.rfind('@');
  if (at == std::string_view::npos || at == 0) return Error{Code::invalid, "a user before the host, as in USER@HOST"};
  address.user = decoded(authority.substr(0, at));
  std::string_view host = authority.substr(at + 1);
  if (const std::size_t colon = host.find_last_of(":]"); colon != std::string_view::npos && host[colon] == ':') {
    const auto port = text::to_number<std::uint16_t>(host.substr(colon + 1));
    if (!port || *port == 0) return Error{Code::invalid, "a port from 1 to 65535"};
    address.port = *port;
    host = host.substr(0, colon);
  }
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  address.host = host;
  return Ok{};
}

Result<Tls> tls_named(const std::string& mode) {
  if (mode == "VERIFY_IDENTITY") return Tls::verify_identity;
  if (mode == "VERIFY_CA") return Tls::verify_ca;
  if (mode == "REQUIRED") return Tls::required;
  if (mode == "DISABLED") return Tls::disabled;
  return Error{Code::invalid, "an ssl-mode of VERIFY_IDENTITY, VERIFY_CA, REQUIRED or DISABLED"};
}

std::string* path_named(std::string_view name, Address& address) {
  if (name == "socket") return &address.socket;
  if (name == "ssl-ca") return &address.ca_file;
  if (name == "ssl-cert") return &address.certificate_file;
  return name == "ssl-key" ? &address.key_file : nullptr;
}

Tls default_tls(const Address& address) {
  const bool local = address.host.empty() || text::is_loopback(address.host);
  const bool has_files = !address.ca_file.empty() || !address.certificate_file.empty();
  return local && !has_files ? Tls::disabled : Tls::verify_identity;
}

Status read_parameters(std::string_view query, Address& address) {
  std::optional<Tls> chosen;
  while (!query.empty()) {
    std::string_view value = text::take_until(query, '&');
    const std::string_view name = text::take_until(value, '=');
    if (std::string* path = path_named(name, address)) {
      *path = decoded(value);
      continue;
    }
    if (name != "ssl-mode")
      return Error{Code::invalid, "no other parameters than ssl-mode, ssl-ca, ssl-cert, ssl-key and socket"};
    const auto tls = TAKE(tls_named(text::upper_case(value)));
    chosen = tls;
  }
  if (!address.socket.empty() && !address.host.empty() && address.host != "localhost")
    return Error{Code::invalid, "either a host or a socket"};
  // Anybody can get a certificate for some name from a public authority.
  if (chosen == Tls::verify_ca && address.ca_file.empty())
    return Error{Code::invalid, "ssl-ca=FILE beside ssl-mode=VERIFY_CA"};
  if (!address.socket.empty()) address.host.clear();
  address.tls = chosen.value_or(default_tls(address));
  return Ok{};
}

}  // namespace

Result<Address> parse_address(std::string_view url) {
  Address address;
  url.remove_prefix(url.find("://") + 3);
  std::string_view path = text::take_until(url, '?');
  TRY(read_authority(text::take_until(path, '/'), address));
  address.database = decoded(path);
  if (path.empty() || path.find('/') != std::string_view::npos)
    return Error{Code::invalid, "one database after the host, as in HOST/DATABASE"};
  TRY(read_parameters(url, address));
  return address;
}

}  // namespace edgelog::connect::mysql
