#include "common/net/kafka_security.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "common/text/strings.h"

namespace edgelog::io {
namespace {

using UnreadProperties = std::map<std::string, std::string>;

std::string take_property(UnreadProperties& unread, const std::string& key, const char* otherwise = "") {
  const auto entry = unread.extract(key);
  return entry ? entry.mapped() : otherwise;
}

Error bad_property(std::string_view key, std::string_view why) {
  return {Code::invalid, fmt::format("kafka.{}: {}", key, why)};
}

Status read_kafka_tls(UnreadProperties& unread, TlsOptions& tls) {
  tls = {true, take_property(unread, "ssl.ca.location"), take_property(unread, "ssl.certificate.location"),
         take_property(unread, "ssl.key.location")};
  for (const auto& [key, only] : {std::pair("ssl.endpoint.identification.algorithm", "https"),
                                  std::pair("enable.ssl.certificate.verification", "true")})
    if (text::upper_case(take_property(unread, key, only)) != text::upper_case(only))
      return bad_property(key, fmt::format("expected {}: this program always checks certificate and host name", only));
  std::string problem = check_tls_files(tls);
  if (problem.empty()) return Ok{};
  for (const std::string_view file : {"ca", "certificate", "key"}) {
    const std::string name = fmt::format("{}_file", file);
    if (const auto at = problem.find(name); at != std::string::npos)
      problem.replace(at, name.size(), fmt::format("kafka.ssl.{}.location", file));
  }
  return Error{Code::invalid, problem};
}

Status read_kafka_login(UnreadProperties& unread, sasl::Credentials& login) {
  login = {text::upper_case(take_property(unread, "sasl.mechanism")), take_property(unread, "sasl.username"),
           take_property(unread, "sasl.password")};
  if (std::find(sasl::mechanisms.begin(), sasl::mechanisms.end(), login.mechanism) == sasl::mechanisms.end())
    return bad_property("sasl.mechanism", fmt::format("expected one of {}, got '{}'", fmt::join(sasl::mechanisms, ", "),
                                                      login.mechanism));
  if (login.user.empty()) return bad_property("sasl.username", "expected a user name");
  if (login.password.empty()) return bad_property("sasl.password_file", "expected a file with the password");
  return Ok{};
}

}  // namespace

Result<KafkaSecurity> read_kafka_security(const std::vector<std::pair<std::string, std::string>>& properties) {
  UnreadProperties unread;
  for (const auto& [key, value] : properties) unread[key == "sasl.mechanisms" ? "sasl.mechanism" : key] = value;
  const std::string given = take_property(unread, "security.protocol", "plaintext"), protocol = text::upper_case(given);
  if (protocol != "PLAINTEXT" && protocol != "SSL" && protocol != "SASL_PLAINTEXT" && protocol != "SASL_SSL")
    return bad_property("security.protocol",
                        fmt::format("expected plaintext, ssl, sasl_plaintext or sasl_ssl, got '{}'", given));
  KafkaSecurity out;
  if (protocol.ends_with("SSL")) TRY(read_kafka_tls(unread, out.tls));
  if (protocol.starts_with("SASL")) TRY(read_kafka_login(unread, out.login.emplace()));
  if (out.login && out.login->mechanism == "PLAIN" && !out.tls.on)
    out.warnings.emplace_back("kafka: PLAIN sends the password unencrypted: use security.protocol sasl_ssl");
  for (const auto& [key, value] : unread) {
    if (key.starts_with("security") || key.find("ssl") != std::string::npos || key.find("sasl") != std::string::npos)
      return bad_property(key, fmt::format("this program does not support it with security.protocol {}", given));
    out.warnings.push_back(fmt::format("kafka.{}: ignored; this program takes only security properties", key));
  }
  return out;
}

}  // namespace edgelog::io
