#pragma once
// The people who are logged in. A broker does not tell when a password changes, so a session keeps its password in
// memory and logs in again every 20 seconds. A session that the brokers have not confirmed for 50 seconds shows
// nothing newer. It lasts 12 hours, unless it is one of the SavedSessions. Any thread.
//
// Errors are those of ops/kafka/people.h, and Code::full if the client has to wait.
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "ops/adapters/login_delays.h"
#include "ops/adapters/saved_sessions.h"
#include "ops/kafka/people.h"

namespace edgelog::ops {

struct Session {
  std::shared_ptr<const Person> person;
  std::optional<std::string> password;  // A proxy's user has none.
  bool is_new = false;                  // This call has begun it.
  std::string key = {};                 // in the table of Sessions
  Instant renew_at = never;             // a few seconds before its next check is due
};

class Sessions {
 public:
  static constexpr Duration check_after = seconds(20), valid_for = seconds(50), lifetime = seconds(12 * 3600);
  static constexpr std::size_t sessions_max = 10'000, user_sessions_max = 20;

  // Asks the brokers, as identify_person() does. It may block.
  using Identify = std::function<Result<Person>(const std::string& name, const std::optional<std::string>& password)>;
  // Without `saved`, every session ends with this object.
  explicit Sessions(Identify identify, SavedSessions* saved = nullptr);

  // For a request that carries its password.
  Result<Session> by_password(const std::string& name, const std::string& password, const std::string& address,
                              Instant now);
  // For a name that the proxy vouches for.
  Result<Session> by_proxy(const std::string& name, Instant now);
  // Returns a token that stands for a session which by_password() has just returned.
  std::string issue_token(const Session& session, Instant now);
  // The same for a token that lasts through restarts. Code::locked unless the person is a viewer or a caretaker.
  Result<std::string> issue_saved_token(const Session& session, Instant now);
  Result<Session> by_token(std::string_view token, Instant now);
  // The token's session, if it could have seen what was known at `known_at`. It does not ask the brokers.
  std::optional<Session> valid_at(std::string_view token, Instant known_at, Instant now);
  // The same for a name that the proxy vouches for.
  std::optional<Session> valid_by_proxy_at(const std::string& name, Instant known_at);
  Status log_out(std::string_view token);
  // Checks the session ahead of time, if its `renew_at` has come, so that its next request need not. A refusal ends it.
  // Returns when to call again, which is later than `now`.
  Instant renew(const Session& session, Instant now);

 private:
  struct Kept {
    Session session;
    Instant began{}, checked{};
    bool checking = false;
    bool is_token = false;  // It ends when its password is set again, even to the same text.
  };
  using Lock = std::unique_lock<std::mutex>;

  std::string key_of(std::string_view kind, std::string_view first, std::string_view second = {}) const;
  void keep_token(std::string_view token, const Session& session, Instant now);
  Result<Session> by_saved_token(std::string_view token, Instant now);
  const Kept* find_current(const std::string& key, Instant now);
  Result<Session> resume(Lock& lock, const std::string& key, const std::string& name,
                         const std::optional<std::string>& password, Instant now);
  Result<Session> ask_brokers(Lock& lock, const std::string& key, const std::string& name,
                              const std::optional<std::string>& password, Instant now);
  void await_free_check(Lock& lock, const std::string& key, Instant now);
  void keep(const std::string& key, Kept kept);

  const Identify identify_;
  SavedSessions* const saved_;
  const std::string secret_;
  std::mutex mutex_;
  std::condition_variable checked_;
  std::map<std::string, Kept> kept_;
  LoginDelays delays_;
  int checks_ = 0;  // calls of identify_ that are under way
};

}  // namespace edgelog::ops
