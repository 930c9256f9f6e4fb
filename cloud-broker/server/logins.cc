#include "cloud-broker/server/logins.h"

#include <utility>

#include "common/wire/api_versions.h"
#include "common/wire/decode_request.h"
#include "common/wire/header.h"
#include "common/wire/sasl_authenticate.h"
#include "common/wire/sasl_handshake.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
constexpr Duration failure_delay = milliseconds(100);  // Kafka's connection.failed.authentication.delay.ms
constexpr std::size_t superuser_salt_bytes = 24;
}  // namespace

Logins::Logins(World& world, Clients& clients, Offload offload, Succeeded succeeded)
    : world_(world), clients_(clients), offload_(std::move(offload)), succeeded_(std::move(succeeded)) {
  const std::string& password = world.settings.superuser_password;
  if (password.empty()) return;
  for (const sasl::Scram scram : sasl::scram_mechanisms) {
    const std::string salt = sasl::random_bytes(superuser_salt_bytes);
    const std::string salted = sasl::salted_password(scram, password, salt, sasl::iterations_min);
    superuser_[scram] = sasl::make_verifier(scram, salted, salt, sasl::iterations_min);
  }
}

bool Logins::take(const Context& asked, bool encrypted) {
  Context context = asked;
  Bytes body = std::exchange(context.frame, {});
  const auto attempt = attempts_.find(context.connection);
  const bool begun = attempt != attempts_.end();
  if (begun && attempt->second.bare) {
    step(context, as_text(body));
    return true;
  }
  wire::RequestHeader header;
  const wire::HeaderStatus status = wire::take_request_header(body, header);
  if (!begun && status != wire::HeaderStatus::malformed && header.api_key == wire::api_versions_api.key) return false;
  context.api = wire::find_api(header.api_key);
  context.version = header.api_version;
  context.correlation_id = header.correlation_id;
  const bool good = status == wire::HeaderStatus::good;
  wire::SaslAuthenticateRequest request;
  if (good && !begun && header.api_key == wire::sasl_handshake_api.key)
    handshake(context, body, encrypted);
  else if (good && begun && header.api_key == request.api.key && wire::decode_request(body, context.version, request))
    step(context, as_text(request.auth_bytes));
  else
    fail(context,
         fmt::format("it sent {} without logging in; give it a user, a password and security.protocol={}",
                     good ? context.api->name : "a request", encrypted ? "sasl_ssl" : "sasl_plaintext"),
         {});
  return true;
}

void Logins::handshake(const Context& context, Bytes body, bool encrypted) {
  wire::SaslHandshakeRequest request;
  if (!wire::decode_request(body, context.version, request)) return fail(context, "malformed SaslHandshake", {});
  wire::SaslHandshakeResponse response;
  if (encrypted) response.mechanisms.emplace_back("PLAIN");
  for (const sasl::Scram each : sasl::scram_mechanisms) response.mechanisms.emplace_back(sasl::name_of(each));
  const auto scram = sasl::scram_named(request.mechanism);
  if (!scram && !(encrypted && request.mechanism == "PLAIN")) {
    response.error_code = ErrorCode::unsupported_sasl_mechanism;
    return fail(context,
                fmt::format("mechanism {} is not offered; use SCRAM-SHA-512, SCRAM-SHA-256, or PLAIN with TLS",
                            access::in_quotes(request.mechanism)),
                [this, context, response]() mutable { world_.replies.send(context, response); });
  }
  Attempt& attempt = attempts_[context.connection];
  attempt.bare = context.version == 0;
  if (scram) attempt.state = AwaitsName{*scram};
  world_.replies.send(context, response);
}

void Logins::step(const Context& context, std::string_view message) {
  const auto state = std::exchange(attempts_.at(context.connection).state, Busy{});
  if (std::holds_alternative<AwaitsPassword>(state)) return check_password(context, message);
  if (const auto* const first = std::get_if<AwaitsName>(&state)) return challenge(context, first->scram, message);
  if (const auto* const last = std::get_if<AwaitsProof>(&state))
    return conclude(context, last->credential, last->server.finish(message));
  clients_.close(context.connection);
}

void Logins::check_password(const Context& context, std::string_view message) {
  const auto login = sasl::parse_plain(message);
  if (!login) return refuse(context, "malformed PLAIN message");
  const bool has_sha256_only =
      find(login->user, sasl::Scram::sha512) == nullptr && find(login->user, sasl::Scram::sha256) != nullptr;
  const Credential credential =
      credential_or_decoy(login->user, has_sha256_only ? sasl::Scram::sha256 : sasl::Scram::sha512);
  const auto matches = std::make_shared<bool>(false);
  attempts_.at(context.connection).state = Busy{matches};
  // A connection that was closed meanwhile costs no work, so a flood of them cannot hold up the others.
  const auto work = [result = std::weak_ptr(matches), credential, password = login->password] {
    if (const auto wanted = result.lock())
      *wanted = sasl::password_matches(credential.scram, credential.verifier, password);
  };
  const auto done = [this, result = std::weak_ptr(matches), context, credential] {
    if (const auto wanted = result.lock())  // so the attempt still exists, and this object with it
      conclude(context, credential, *wanted ? std::optional<std::string>("") : std::nullopt);
  };
  if (!offload_) {
    work();
    done();
  } else if (!offload_(work, done)) {
    clients_.close(context.connection);  // the client tries again, which it would not after an error
  }
}

void Logins::challenge(const Context& context, sasl::Scram scram, std::string_view message) {
  auto server = sasl::ScramServer::begin(scram, message);
  if (!server) return refuse(context, "malformed SCRAM message");
  Credential credential = credential_or_decoy(server->user(), scram);
  const std::string first = server->challenge(credential.verifier, sasl::fresh_nonce());
  attempts_.at(context.connection).state = AwaitsProof{std::move(*server), std::move(credential)};
  answer(context, first);
}

// `last_message`: none if the password was wrong.
void Logins::conclude(const Context& context, const Credential& credential,
                      const std::optional<std::string>& last_message) {
  if (!last_message || !current(credential)) {
    const std::string user = access::in_quotes(credential.user);
    return refuse(context,
                  find(credential.user, credential.scram) != nullptr
                      ? fmt::format("wrong password for user {}", user)
                      : fmt::format("there is no user {} with a {} password", user, name_of(credential.scram)));
  }
  answer(context, *last_message);
  const auto attempt = attempts_.extract(context.connection);  // `credential` may lie in it
  succeeded_(context.connection, credential);                  // a limit may close the connection
}

void Logins::answer(const Context& context, std::string_view message) {
  const Bytes bytes = as_bytes(message);
  if (attempts_.at(context.connection).bare)
    return clients_.respond(context.connection, context.ticket, Reply{{Buffer(bytes.begin(), bytes.end())}});
  wire::SaslAuthenticateResponse response{ErrorCode::none, "", bytes, 0};
  world_.replies.send(context, response);
}

// A8: the client gets the same words, whatever the cause.
void Logins::refuse(const Context& context, const std::string& why) {
  if (attempts_.at(context.connection).bare) return fail(context, why, {});
  fail(context, why, [this, context] {
    wire::SaslAuthenticateResponse response{
        ErrorCode::sasl_authentication_failed, "Authentication failed: Invalid username or password", {}, 0};
    world_.replies.send(context, response);
  });
}

void Logins::fail(const Context& context, const std::string& why, std::function<void()> respond) {
  world_.audit.login_failed(context.at.now, *context.caller, why);
  attempts_[context.connection].state = Busy{};
  failures_.emplace_back(context.at.now + failure_delay,
                         [this, connection = context.connection, respond = std::move(respond)] {
                           if (!attempts_.contains(connection)) return;
                           if (!respond) return clients_.close(connection);
                           respond();
                           clients_.close_when_answered(connection);
                         });
}

void Logins::tick(Instant now) {
  while (deadline() <= now) {
    const std::function<void()> end = std::move(failures_.front().second);
    failures_.pop_front();
    end();
  }
}

const sasl::Verifier* Logins::find(const std::string& user, sasl::Scram scram) const {
  if (user != access::superuser_name) return world_.access->rights().find(user, scram);
  return superuser_.empty() ? nullptr : &superuser_.at(scram);
}

// The cluster's id is the same on all brokers and after a restart, and a stranger does not know it.
Credential Logins::credential_or_decoy(const std::string& user, sasl::Scram scram) const {
  const sasl::Verifier decoy = sasl::decoy_verifier(scram, world_.store.identity().cluster_id, user);
  const sasl::Verifier* const real = find(user, scram);
  return {user, scram, real != nullptr ? *real : decoy};
}

bool Logins::current(const Credential& credential) const {
  const sasl::Verifier* const verifier = find(credential.user, credential.scram);
  return verifier != nullptr && *verifier == credential.verifier;
}

}  // namespace edgelog::broker
