#pragma once
// Finds out who sends a request: the holder of a shared token, a person with a login, or a user of the proxy. Every
// proof travels in the Authorization header, so another website can use or change none of them. The one cookie admits
// nobody: it only gives our own page its token back. Any thread.
#include <optional>

#include "common/audit/recorder.h"
#include "common/http/server.h"
#include "ops/adapters/sessions.h"

namespace edgelog::ops::console {

struct AccessSettings {
  std::string state_token, events_token;  // The second includes the first.
  std::string proxy_secret;
  std::string sessions_folder;  // Empty: nobody can stay signed in.
  bool logins = false;          // Nobody is admitted without a proof, even if there are no tokens.

  // Local users see everything.
  bool is_open() const { return state_token.empty() && events_token.empty() && !logins; }
};

struct Visitor {
  std::string name, address;  // as the audit trail names them
  // Events are a right of their own, because door events identify people.
  bool sees_state = false, sees_events = false;
  Session session = {};  // Its person is null for a token, and on an open console.
  // If its login could not be checked: the moment whose snapshot it may see. See Access::visitor_at().
  std::optional<Instant> only_state_of = {};

  bool audits() const { return session.person && session.person->audits; }
  bool acts() const { return session.person && (session.person->administers || (scope() && scope()->acts)); }
  // Null unless the visitor is a viewer.
  const Scope* scope() const { return session.person && session.person->scope ? &*session.person->scope : nullptr; }
};

// A browser sends JSON to another origin only after a preflight, which this server never grants.
std::optional<http::Answer> refuse_foreign_post(const http::Request& request);

class Access {
 public:
  Access(AccessSettings settings, const ClusterOptions& cluster, audit::Recorder& recorder);

  const AccessSettings& settings() const { return settings_; }
  bool takes_people() const { return !settings_.is_open() && cluster_.security.login; }
  // Fills in `visitor`, or returns the answer that refuses the request.
  std::optional<http::Answer> identify(const http::Request& request, Visitor& visitor);
  // While the log is down, no login can be checked. Whoever was signed in at `known_at` may still see the state of
  // then. That is no event, no device's name and no token, since the login may have been removed meanwhile.
  std::optional<Visitor> visitor_at(const http::Request& request, Instant known_at);
  // As Sessions::renew().
  Instant renew(const Session& session) { return sessions_.renew(session, io::boottime_now()); }
  // Returns the visitor's own login to the brokers. A user of the proxy sends its password with the request.
  Result<ClusterOptions> own_login(const http::Request& request, const Visitor& visitor);

  // POST /api/v1/login takes {"user", "password", "stay"} and returns {"token", "stays"}. POST /api/v1/logout ends that
  // token.
  http::Answer log_in(const http::Request& request);
  http::Answer log_out(const http::Request& request);
  // POST /api/v1/resume returns the token of a saved session to the browser that has its cookie.
  http::Answer resume(const http::Request& request);

 private:
  Result<Session> session_of(const http::Request& request, std::string& address);
  Result<Session> check_password(const std::string& name, const std::string& password, const std::string& address);
  void note(const char* action, const std::string& user, const std::string& address, const char* detail = "");
  http::Answer refusal(const Error& error) const;

  const AccessSettings settings_;
  const ClusterOptions cluster_;
  audit::Recorder& recorder_;
  const std::unique_ptr<SavedSessions> saved_;  // may be null
  Sessions sessions_;
};

}  // namespace edgelog::ops::console
