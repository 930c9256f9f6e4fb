#pragma once
// SASL logins in Kafka's framing (KIP-43, KIP-152): SaslHandshake chooses a mechanism, whose messages then travel in
// SaslAuthenticate or, after version 0 of the handshake, as bare frames. A failure is answered late, and closes the
// connection. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>

#include "cloud-broker/server/access_log.h"
#include "common/sasl/server.h"

namespace edgelog::broker {

// Runs `work` on another thread, then `done` on the shard's. False: too much is waiting.
using Offload = std::function<bool(std::function<void()> work, std::function<void()> done)>;

// What a user logged in with.
struct Credential {
  std::string user;
  sasl::Scram scram{};
  sasl::Verifier verifier;
};

class Logins {
 public:
  using Succeeded = std::function<void(ConnectionId, const Credential&)>;
  // Without `offload`, passwords are checked on the shard's thread.
  Logins(World& world, Clients& clients, Offload offload, Succeeded succeeded);

  // A frame of a connection that has not logged in. False: it is ApiVersions, and the caller serves it.
  bool take(const Context& context, bool encrypted);
  void closed(ConnectionId connection) { attempts_.erase(connection); }
  // Whether that is still the user's password.
  bool current(const Credential& credential) const;

  void tick(Instant now);
  Instant deadline() const { return failures_.empty() ? never : failures_.front().first; }

 private:
  struct AwaitsPassword {};
  struct AwaitsName {
    sasl::Scram scram;
  };
  struct AwaitsProof {
    sasl::ScramServer server;
    Credential credential;
  };
  struct Busy {                              // the answer is ours to give
    std::shared_ptr<bool> password_matches;  // while another thread finds that out
  };
  struct Attempt {
    std::variant<AwaitsPassword, AwaitsName, AwaitsProof, Busy> state;
    bool bare = false;  // without Kafka's headers
  };

  void handshake(const Context& context, Bytes body, bool encrypted);
  void step(const Context& context, std::string_view message);
  void check_password(const Context& context, std::string_view message);
  void challenge(const Context& context, sasl::Scram scram, std::string_view message);
  void conclude(const Context& context, const Credential& credential, const std::optional<std::string>& last_message);
  void answer(const Context& context, std::string_view message);
  void refuse(const Context& context, const std::string& why);
  void fail(const Context& context, const std::string& why, std::function<void()> respond);
  const sasl::Verifier* find(const std::string& user, sasl::Scram scram) const;
  Credential credential_or_decoy(const std::string& user, sasl::Scram scram) const;

  World& world_;
  Clients& clients_;
  const Offload offload_;
  const Succeeded succeeded_;
  std::map<sasl::Scram, sasl::Verifier> superuser_;
  std::map<ConnectionId, Attempt> attempts_;
  std::deque<std::pair<Instant, std::function<void()>>> failures_;
};

}  // namespace edgelog::broker
