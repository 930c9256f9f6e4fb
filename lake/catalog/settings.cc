#include "lake/catalog/settings.h"

#include "common/config/table.h"
#include "common/text/host.h"

namespace edgelog::catalog {
namespace {

// The URL ends up in commands that people paste into a shell, so it may hold nothing but a host and a port.
bool is_plain_server_url(std::string_view url) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
  if (!url.starts_with("https://") && !url.starts_with("http://")) return false;
  const std::string_view server = url.substr(url.find("://") + 3);
  return !server.empty() && server.find_first_not_of(allowed) == std::string_view::npos;
}

}  // namespace

std::string Settings::address() const {
  if (!url.empty()) return url;
  return (certificate_file.empty() ? "http://" : "https://") + text::host_and_port(listen.host, listen.port);
}

std::optional<Settings> read_settings(const config::Table& table, bool union_read) {
  if (!table.present()) return std::nullopt;
  Settings catalog;
  const auto listen = config::parse_endpoint(table.text("listen", "127.0.0.1:8181"));
  if (listen)
    catalog.listen = *listen;
  else
    table.refuse("listen", "HOST:PORT, such as \"0.0.0.0:8181\"");
  catalog.url = table.text("url", "");
  if (catalog.url.ends_with('/')) catalog.url.pop_back();
  if (!catalog.url.empty() && !is_plain_server_url(catalog.url))
    table.refuse("url", "https://HOST:PORT, without a path");
  catalog.certificate_file = table.file("certificate_file");
  catalog.key_file = catalog.certificate_file.empty() ? "" : table.required_file("key_file");
  catalog.ca_file = table.file("ca_file");
  catalog.tokens_file = union_read ? table.file("tokens_file") : table.required_file("tokens_file");
  catalog.serves_files = table.boolean("serve_files", true);
  const std::string& host = catalog.listen.host;
  if (listen && catalog.certificate_file.empty() && host != "127.0.0.1" && host != "::1" && host != "localhost")
    table.refuse("listen", "a loopback address, or certificate_file and key_file: tokens must not travel unencrypted");
  return catalog;
}

}  // namespace edgelog::catalog
