#pragma once
// Sessions that outlive the console, one file each. A session needs its password to log in again, so the file holds it,
// encrypted with a key that only the token gives. The browser has the token, and the disk has only its hash.
// docs/internals/formats.md describes the file. Any thread.
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/io/loop.h"

namespace edgelog::ops {

class SavedSessions {
 public:
  // By the wall clock, since it counts through reboots. Use does not renew it.
  static constexpr std::int64_t lifetime_seconds = std::int64_t{30} * 24 * 3600;
  static constexpr std::size_t sessions_max = 10'000, user_sessions_max = 20;

  struct Login {
    std::string name, password;
    std::string salt = {};  // as in Person
  };

  explicit SavedSessions(std::string folder, std::function<WallMillis()> now = io::wall_now);

  // Creates the folder, and deletes the sessions that have expired.
  Status prepare();
  // Returns a new token once its file is durable. A user who has too many sessions loses the oldest.
  Result<std::string> save(const Login& login);
  // Code::invalid if the token is wrong, or its session has ended. After any other error, that is unknown.
  Result<Login> open(std::string_view token) const;
  // Durable when it returns. A token without a file is no error.
  Status remove(std::string_view token) const;

  // Tells such a token from one that lives in memory only.
  static bool is_saved(std::string_view token);

 private:
  std::string path_of(std::string_view token) const;
  Result<std::size_t> prune(std::string_view user);

  const std::string folder_;
  const std::function<WallMillis()> now_;
  std::mutex saving_;
};

}  // namespace edgelog::ops
