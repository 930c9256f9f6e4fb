#include "common/bucket/signature.h"

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "common/text/base64.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/percent.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

constexpr std::string_view algorithm = "AWS4-HMAC-SHA256";

std::string digest_of(const EVP_MD* kind, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  const int done = EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, kind, nullptr);
  ASSERT(done == 1);
  return {digest.begin(), digest.begin() + size};
}

std::string hmac(std::string_view key, std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()),
       text.size(), digest.data(), &size);
  ASSERT(size == 32);
  return {digest.begin(), digest.begin() + size};
}

// The values of a header, joined by commas and with runs of spaces reduced to one.
std::string header_value(const Request& request, std::string_view name) {
  std::vector<std::string> values;
  for (const auto& [given, value] : request.headers)
    if (text::lower_case(given) == name) values.push_back(fmt::format("{}", fmt::join(text::split(value, ' '), " ")));
  return fmt::format("{}", fmt::join(values, ","));
}

std::string canonical_query(std::string_view query) {
  Pairs pairs;
  for (const std::string& piece : text::split(query, '&')) {
    std::string_view value = piece;
    const std::string_view name = text::take_until(value, '=');
    pairs.emplace_back(percent_encode(text::percent_decoded(name), false),
                       percent_encode(text::percent_decoded(value), false));
  }
  std::sort(pairs.begin(), pairs.end());
  std::string canonical;
  for (const auto& [name, value] : pairs)
    canonical += fmt::format("{}{}={}", canonical.empty() ? "" : "&", name, value);
  return canonical;
}

struct Claim {
  std::string access_key;
  std::string scope;           // "20130524/us-east-1/s3/aws4_request"
  std::string signed_headers;  // "host;x-amz-date"
  std::string signature;
};

std::string signature_of(const Request& request, std::string_view path, const Claim& claim, std::string_view secret) {
  std::string_view query = request.target;
  text::take_until(query, '?');
  std::string canonical = fmt::format("{}\n{}\n{}\n", request.method, path, canonical_query(query));
  for (const std::string& name : text::split(claim.signed_headers, ';'))
    canonical += fmt::format("{}:{}\n", name, header_value(request, name));
  const std::string payload = header_value(request, "x-amz-content-sha256");
  canonical += fmt::format("\n{}\n{}", claim.signed_headers, payload.empty() ? sha256_hex("") : payload);
  std::string key = fmt::format("AWS4{}", secret);
  for (const std::string& part : text::split(claim.scope, '/')) key = hmac(key, part);
  return text::hex(hmac(key, fmt::format("{}\n{}\n{}\n{}", algorithm, header_value(request, "x-amz-date"), claim.scope,
                                         sha256_hex(canonical))));
}

std::string_view path_of(const Request& request) {
  return std::string_view(request.target).substr(0, request.target.find('?'));
}

std::string canonical_path(const Request& request) { return percent_encode(percent_decode(path_of(request)), true); }

Claim claim_of(const Request& request) {
  const std::string header = header_value(request, "authorization");
  std::string_view rest = header;
  Claim claim;
  if (text::take_until(rest, ' ') != algorithm) return claim;
  while (!rest.empty()) {
    std::string_view value = text::take_until(rest, ',');
    text::skip(value, ' ');
    const std::string_view name = text::take_until(value, '=');
    if (name == "SignedHeaders") claim.signed_headers = value;
    if (name == "Signature") claim.signature = value;
    if (name != "Credential") continue;
    claim.access_key = text::take_until(value, '/');
    claim.scope = value;
  }
  return claim;
}

// Of "20130524T000000Z".
std::optional<WallMillis> time_of_stamp(std::string_view stamp) {
  if (stamp.size() != 16) return std::nullopt;
  const std::string extended = fmt::format("{}-{}-{}:{}:{}", stamp.substr(0, 4), stamp.substr(4, 2), stamp.substr(6, 5),
                                           stamp.substr(11, 2), stamp.substr(13));
  const auto time = text::parse_iso8601(extended);
  return time ? std::optional(time->wall()) : std::nullopt;
}

}  // namespace

std::string sha256_hex(std::string_view bytes) { return text::hex(digest_of(EVP_sha256(), bytes)); }

std::string md5_base64(std::string_view bytes) { return text::base64(as_bytes(digest_of(EVP_md5(), bytes))); }

std::string percent_encode(std::string_view text, bool is_path) {
  return text::percent_encoded(text, [is_path](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || text::is_digit(c) || c == '-' || c == '.' || c == '_' ||
           c == '~' || (is_path && c == '/');
  });
}

std::string percent_decode(std::string_view text) {
  std::string with_plus;  // In a path, a plus sign stands for itself.
  for (const char c : text) with_plus += c == '+' ? std::string("%2B") : std::string(1, c);
  return text::percent_decoded(with_plus);
}

void sign(Request& request, std::string_view payload_hash, const Credentials& credentials, std::string_view region,
          WallMillis now) {
  std::string stamp = text::format_iso8601(now).substr(0, 19) + "Z";
  std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
  request.headers.emplace_back("x-amz-date", stamp);
  request.headers.emplace_back("x-amz-content-sha256", payload_hash);
  if (!credentials.session_token.empty())
    request.headers.emplace_back("x-amz-security-token", credentials.session_token);
  std::vector<std::string> names;
  names.reserve(request.headers.size());
  for (const auto& header : request.headers) names.push_back(text::lower_case(header.first));
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  const Claim claim{credentials.access_key, fmt::format("{}/{}/s3/aws4_request", stamp.substr(0, 8), region),
                    fmt::format("{}", fmt::join(names, ";")), ""};
  const std::string signature = signature_of(request, canonical_path(request), claim, credentials.secret_key);
  request.headers.emplace_back(
      "authorization", fmt::format("{} Credential={}/{}, SignedHeaders={}, Signature={}", algorithm, claim.access_key,
                                   claim.scope, claim.signed_headers, signature));
}

std::string claimed_access_key(const Request& request) { return claim_of(request).access_key; }

Answer<Ok> verify(const Request& request, const Credentials& credentials, WallMillis now) {
  const Claim claim = claim_of(request);
  const std::string stamp = header_value(request, "x-amz-date");
  const auto time = time_of_stamp(stamp);
  const std::vector<std::string> names = text::split(claim.signed_headers, ';');
  if (!time || names.size() > 64 || std::find(names.begin(), names.end(), "host") == names.end() ||
      !claim.scope.starts_with(stamp.substr(0, 8) + "/") || !claim.scope.ends_with("/s3/aws4_request"))
    return Failure{Kind::wrong_keys, "the request has no AWS signature of version 4 over its host and date"};
  const auto matches = [&](std::string_view path) {
    const std::string expected = signature_of(request, path, claim, credentials.secret_key);
    return claim.signature.size() == expected.size() &&
           CRYPTO_memcmp(claim.signature.data(), expected.data(), expected.size()) == 0;
  };
  // Some clients sign the path as they send it, with characters such as "=" left plain.
  if (claim.access_key != credentials.access_key || !(matches(canonical_path(request)) || matches(path_of(request))))
    return Failure{Kind::wrong_keys, "the signature does not match", "check the access key and its secret"};
  if (std::abs(now.value() - time->value()) > to_millis(seconds(900)))
    return Failure{Kind::clock_skew,
                   fmt::format("the request was signed at {}, and it is {} here", text::format_iso8601(*time),
                               text::format_iso8601(now)),
                   "set both clocks right"};
  return Ok{};
}

}  // namespace edgelog::bucket
