#pragma once
// Decides when a login may be checked. An origin, such as a user at an address, has one check at a time. It may be
// wrong five times, and then once a second. Its right logins cost nothing, but they wait for that second too, because a
// quick answer would tell a right guess from a wrong one. Other origins do not wait. Pure; owner's thread.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/base/token_bucket.h"

namespace edgelog::agent {

class LoginTurns {
 public:
  struct Turn {
    std::uint64_t connection;
    std::string origin;  // for finish()
  };

  void add(std::uint64_t connection, const std::string& origin);
  void remove(std::uint64_t connection);  // if it still waits
  // finish() must follow, even if the connection ends meanwhile.
  std::optional<Turn> next(Instant now);
  void finish(const Turn& turn, bool right, Instant now);
  Instant deadline(Instant now) const;  // of the next turn that waits only for time

 private:
  struct Origin {
    TokenBucket mistakes{{.per_second = 1, .burst = 4}};
    std::set<std::uint64_t> waiting;
    bool checking = false;
  };
  std::map<std::string, Origin> origins_;
  std::map<std::uint64_t, std::string> waiting_;
};

}  // namespace edgelog::agent
