#include "common/client/login.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/wire/header.h"
#include "common/wire/sasl_authenticate.h"
#include "common/wire/sasl_handshake.h"

namespace edgelog::client {
namespace {
constexpr wire::Version handshake_version = 1;  // after version 0 the tokens would have no Kafka header
constexpr std::int64_t lifetime_ms_max = 365LL * 86'400'000;
}  // namespace

Login::Login(const sasl::Credentials& credentials, std::string client_id, wire::Version version)
    : sasl_(credentials, sasl::fresh_nonce()),
      mechanism_(credentials.mechanism),
      client_id_(std::move(client_id)),
      version_(version) {}

template <class Request>
Buffer Login::encode(const Request& request, wire::Version version) {
  Buffer frame;
  wire::encode_request(wire::RequestHeader{Request::api.key, version, ++requests_, client_id_}, request, frame);
  return frame;
}

template <class Response>
Status Login::decode(Bytes frame, wire::Version version, Response& response) const {
  std::int32_t correlation_id = 0;
  if (wire::take_response_header(frame, Response::api, version, correlation_id) && correlation_id == requests_ &&
      wire::decode(frame, version, response))
    return Ok{};
  return Error{Code::invalid, fmt::format("a malformed answer to {}", Response::api.name)};
}

Buffer Login::first_request() { return encode(wire::SaslHandshakeRequest{mechanism_}, handshake_version); }

Result<Buffer> Login::take(Bytes response) {
  const auto message = TAKE(requests_ == 1 ? take_handshake(response) : take_challenge(response));
  return message.empty() ? Buffer{} : encode(wire::SaslAuthenticateRequest{as_bytes(message)}, version_);
}

Result<std::string> Login::take_handshake(Bytes frame) const {
  wire::SaslHandshakeResponse response;
  TRY(decode(frame, handshake_version, response));
  if (response.error_code == wire::ErrorCode::none) return sasl_.first_message();
  if (response.mechanisms.empty())
    return Error{Code::invalid, "this port takes no SASL login: check security.protocol"};
  return Error{Code::invalid, fmt::format("the broker offers {}, not {}: change sasl.mechanism",
                                          fmt::join(response.mechanisms, ", "), mechanism_)};
}

Result<std::string> Login::take_challenge(Bytes frame) {
  wire::SaslAuthenticateResponse response;
  TRY(decode(frame, version_, response));
  if (response.error_code != wire::ErrorCode::none)
    return Error{Code::unauthenticated, fmt::format("{:.256}: check sasl.username and sasl.password_file",
                                                    response.error_message.value_or("refused"))};
  lifetime_ = milliseconds(std::clamp<std::int64_t>(response.session_lifetime_ms, 0, lifetime_ms_max));
  return sasl_.answer(as_text(response.auth_bytes));
}

}  // namespace edgelog::client
