#include "edge-agent/adapters/inputs/http_input_options.h"

#include "common/net/tls_context.h"

namespace edgelog::agent {
namespace {

void read_http_login(const config::Table& table, http::Login& login) {
  login.token = table.text("token", "");
  if (const std::string file = table.file("token_file"); !file.empty()) {
    auto secret = config::read_secret(file);
    if (!secret) return table.refuse("token_file", "a readable file: " + secret.error().what);
    login.token = std::move(*secret);
  }
  // An empty secret would let everyone in.
  for (const char* key : {"token", "token_file"})
    if (table.has(key) && login.token.empty()) table.refuse(key, "a token that is not empty");
  const bool basic = table.has("user") || table.has("password") || table.has("password_file");
  if (basic && (login.user.empty() || login.password.empty()))
    table.refuse("user", "both a user and a password that are not empty");
}

void read_http_certificate(const config::Table& table, HttpInputOptions& options) {
  if (table.has("tls")) table.refuse("tls", R"(certificate_file and key_file instead, for kind "http")");
  if (!table.has("certificate_file") && !table.has("key_file")) return;
  options.certificate_file = table.required_file("certificate_file");
  options.key_file = table.required_file("key_file");
  const std::string problem =
      io::check_tls_files({true, "", options.certificate_file, options.key_file}, io::TlsSide::server);
  if (!problem.empty()) table.refuse("certificate_file", "a certificate and its key: " + problem);
}

}  // namespace

HttpInputOptions read_http_options(const config::Table& table, http::Login login) {
  HttpInputOptions options;
  for (const char* key : {"host", "port", "filters", "path"})
    if (table.has(key)) table.refuse(key, "no such key for kind \"http\": set \"listen\"; the mapping names the paths");
  if (auto listen = config::parse_endpoint(table.text("listen", ""))) {
    options.host = listen->host;
    options.port = listen->port;
  } else {
    table.refuse("listen", "HOST:PORT");
  }
  options.login = std::move(login);
  options.login.for_devices = true;
  read_http_login(table, options.login);
  read_http_certificate(table, options);
  const auto bytes =
      table.bytes("body_bytes_max", config::ByteSize{static_cast<std::int64_t>(options.body_bytes_max)}).value();
  if (bytes < 64 || bytes > 64 << 20) table.refuse("body_bytes_max", "a size from 64 bytes to 64MiB");
  options.body_bytes_max = static_cast<std::size_t>(bytes);
  options.keep_files = table.choice("files", "skip", {"skip", "keep"}) == "keep";
  options.keep_query = table.choice("query", "skip", {"skip", "keep"}) == "keep";
  options.accept_get = table.boolean("accept_get", false);
  options.anonymous = table.boolean("anonymous", false);
  return options;
}

}  // namespace edgelog::agent
