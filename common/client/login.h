#pragma once
// A SASL login in Kafka's framing: SaslHandshake, then SaslAuthenticate until the mechanism is done (KIP-152).
#include <string>

#include "common/base/time.h"
#include "common/sasl/client.h"
#include "common/wire/codec.h"

namespace edgelog::client {

class Login {
 public:
  // `version`: of SaslAuthenticate.
  Login(const sasl::Credentials& credentials, std::string client_id, wire::Version version);

  Buffer first_request();
  // The next request, or an empty one after a successful login.
  Result<Buffer> take(Bytes response);
  // How long the broker accepts requests after the login; 0: unlimited (KIP-368).
  Duration lifetime() const { return lifetime_; }

 private:
  template <class Request>
  Buffer encode(const Request& request, wire::Version version);
  template <class Response>
  Status decode(Bytes frame, wire::Version version, Response& response) const;
  Result<std::string> take_handshake(Bytes frame) const;
  Result<std::string> take_challenge(Bytes frame);

  sasl::Client sasl_;
  std::string mechanism_, client_id_;
  wire::Version version_;
  std::int32_t requests_ = 0;
  Duration lifetime_{};
};

}  // namespace edgelog::client
