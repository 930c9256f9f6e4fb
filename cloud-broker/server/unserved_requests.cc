#include "cloud-broker/server/unserved_requests.h"

#include <fmt/format.h>

#include "cloud-broker/access/acl.h"
#include "common/wire/header.h"

namespace edgelog::broker {

namespace {

std::string unserved_request_text(const Caller& caller, Bytes frame) {
  constexpr std::size_t shown_bytes_max = 100;
  wire::RequestHeader header;
  wire::Decoder decoder(frame, 0, false);  // Every request begins with these fields, whatever its API.
  decoder.field(header.api_key);
  decoder.field(header.api_version);
  decoder.field(header.correlation_id);
  decoder.field(header.client_id, wire::always, wire::nullable(wire::always));
  const std::string client =
      fmt::format("client {} at {}{}", access::in_quotes(header.client_id.value_or("").substr(0, shown_bytes_max)),
                  caller.address(),
                  caller.listener.empty() || caller.principal.empty()
                      ? ""
                      : ", logged in as " + access::in_quotes(caller.principal) + ",");
  const wire::Api* const api = wire::find_api(header.api_key);
  if (api == nullptr || api->serves(header.api_version))
    return fmt::format("{} sent API {} version {}, which this broker does not serve; closing the connection", client,
                       header.api_key, header.api_version);
  return fmt::format(
      "{} sent {} (API {}) version {}, but this broker serves versions {} to {}; closing the connection. "
      "Let the client detect the broker's versions, or upgrade it",
      client, api->name, api->key, header.api_version, api->first, api->last);
}

}  // namespace

std::optional<std::string> UnservedRequests::report(Instant now, const Caller& caller, Bytes frame) {
  if (now >= interval_ends_) {
    reported_.clear();
    interval_ends_ = now + interval;
  }
  if (reported_.size() >= lines_max) return std::nullopt;
  const auto [line, is_new] = reported_.insert(unserved_request_text(caller, frame));
  return is_new ? std::optional(*line) : std::nullopt;
}

}  // namespace edgelog::broker
