// SaslHandshake (17), versions 0-1, and SaslAuthenticate (36), versions 0-2. server/logins serves a login. They arrive
// here after it, or on a listener without SASL, and are refused as in Kafka: ILLEGAL_SASL_STATE(34).
#include "cloud-broker/server/handlers/handlers.h"
#include "common/wire/sasl_authenticate.h"
#include "common/wire/sasl_handshake.h"

namespace edgelog::broker {

void handle_sasl_handshake(World& world, const Context& context, const wire::SaslHandshakeRequest&) {
  wire::SaslHandshakeResponse response{wire::ErrorCode::illegal_sasl_state, {}};
  world.replies.send(context, response);
}

void handle_sasl_authenticate(World& world, const Context& context, const wire::SaslAuthenticateRequest&) {
  wire::SaslAuthenticateResponse response{
      wire::ErrorCode::illegal_sasl_state, "This listener has no SASL, or the login is already complete.", {}, 0};
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
