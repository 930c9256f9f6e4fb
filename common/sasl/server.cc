#include "common/sasl/server.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/base64.h"

namespace edgelog::sasl {
namespace {

constexpr std::size_t decoy_salt_bytes = 26;  // as Kafka's tools make them

// Empty if it is malformed.
std::string unescape_name(std::string_view name) {
  std::string out;
  while (!name.empty()) {
    const bool comma = name.starts_with("=2C"), escaped = comma || name.starts_with("=3D");
    if (name.front() == '\0' || (name.front() == '=' && !escaped)) return {};
    out += comma ? ',' : name.front();
    name.remove_prefix(escaped ? 3 : 1);
  }
  return out;
}

bool is_nonce(std::string_view nonce) {
  return !nonce.empty() && std::ranges::all_of(nonce, [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace

std::optional<PlainLogin> parse_plain(std::string_view message) {
  if (std::ranges::count(message, '\0') != 2) return std::nullopt;
  const std::size_t first = message.find('\0'), second = message.rfind('\0');
  const std::string_view acts_for = message.substr(0, first), user = message.substr(first + 1, second - first - 1),
                         password = message.substr(second + 1);
  if (user.empty() || password.empty() || (!acts_for.empty() && acts_for != user)) return std::nullopt;
  return PlainLogin{std::string(user), std::string(password)};
}

bool password_matches(Scram scram, const Verifier& verifier, std::string_view password) {
  const std::string salted = salted_password(scram, password, verifier.salt, verifier.iterations);
  return same_secret(make_verifier(scram, salted, verifier.salt, verifier.iterations).stored_key, verifier.stored_key);
}

Verifier decoy_verifier(Scram scram, std::string_view key, std::string_view user) {
  constexpr std::string_view alphabet = "0123456789abcdefghijklmnopqrstuvwxyz";
  std::string salt = hmac(scram, key, user).substr(0, decoy_salt_bytes);
  for (char& c : salt) c = alphabet[static_cast<unsigned char>(c) % alphabet.size()];
  const std::string zeros(key_bytes(scram), '\0');  // the hash of no known key
  return {std::move(salt), iterations_min, zeros, zeros};
}

std::optional<ScramServer> ScramServer::begin(Scram scram, std::string_view message) {
  if (!message.starts_with("n,") && !message.starts_with("y,")) return std::nullopt;
  const std::size_t header_end = message.find(',', 2);
  if (header_end == std::string_view::npos) return std::nullopt;
  const std::string_view acts_for = message.substr(2, header_end - 2);
  std::string_view rest = message.substr(header_end + 1);
  ScramServer server(scram);
  server.header_ = message.substr(0, header_end + 1);
  server.transcript_ = rest;
  const std::string_view name = take_attribute(rest, "n=");
  server.user_ = unescape_name(name);
  server.client_nonce_ = take_attribute(rest, "r=");
  if (server.user_.empty() || !is_nonce(server.client_nonce_)) return std::nullopt;
  if (!acts_for.empty() && acts_for != fmt::format("a={}", name)) return std::nullopt;
  return server;
}

std::string ScramServer::challenge(Verifier verifier, std::string_view nonce) {
  verifier_ = std::move(verifier);
  nonce_ = client_nonce_ + std::string(nonce);
  std::string message =
      fmt::format("r={},s={},i={}", nonce_, text::base64(as_bytes(verifier_.salt)), verifier_.iterations);
  transcript_ += "," + message;
  return message;
}

std::optional<std::string> ScramServer::finish(std::string_view message) const {
  const std::size_t proof_at = message.rfind(",p=");
  if (proof_at == std::string_view::npos) return std::nullopt;
  const std::string_view without_proof = message.substr(0, proof_at);
  const std::string proof = text::from_base64(message.substr(proof_at + 3)).value_or("");
  std::string_view rest = without_proof;
  if (take_attribute(rest, "c=") != text::base64(as_bytes(header_))) return std::nullopt;
  // librdkafka before 2.6.1 puts its own nonce in front once more.
  const std::string_view nonce = take_attribute(rest, "r=");
  if ((nonce != nonce_ && nonce != client_nonce_ + nonce_) || proof.size() != key_bytes(scram_)) return std::nullopt;
  const std::string transcript = fmt::format("{},{}", transcript_, without_proof);
  const std::string client_key = exclusive_or(proof, hmac(scram_, verifier_.stored_key, transcript));
  if (!same_secret(digest(scram_, client_key), verifier_.stored_key)) return std::nullopt;
  return "v=" + text::base64(as_bytes(hmac(scram_, verifier_.server_key, transcript)));
}

}  // namespace edgelog::sasl
