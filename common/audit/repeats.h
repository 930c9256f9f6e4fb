#pragma once
// Sums up requests that repeat, such as those of a page that polls, and limits how many others a user may make. The
// first request is recorded at once, and its repeats become one more entry when the period ends. Pure.
#include <map>
#include <string>
#include <vector>

#include "common/audit/entry.h"
#include "common/base/time.h"

namespace edgelog::audit {

class Repeats {
 public:
  static constexpr Duration period = seconds(600);
  static constexpr int new_per_minute_max = 300;  // of one user
  static constexpr std::size_t kept_max = 20'000;

  // Returns what two requests share if they are the same. `variant` holds what the entry must not say, such as the text
  // of a search. Periods that begin and end in the same minutes count as the same.
  static std::string key_of(const Entry& entry, std::string_view variant);

  // Returns whether a request with this key is on record.
  bool knows(const std::string& key) const { return kept_.contains(key); }
  // Counts the request and returns true, if one with this key is on record.
  bool count(const std::string& key, const Entry& entry);
  // Returns whether this user may add a new entry now, and counts it.
  bool admit(const std::string& user, Instant now);
  // Notes that `entry` is on record.
  void remember(const std::string& key, const Entry& entry, Instant now);
  // Forgets the requests whose period has ended, and returns a sum for each that was repeated. Sums have no id.
  std::vector<Entry> expire(Instant now);

 private:
  struct Kept {
    Entry sum;
    Instant until;
  };
  std::map<std::string, Kept> kept_;
  std::map<std::string, int> admitted_;  // by user, in the present minute
  Instant minute_ends_{};
};

}  // namespace edgelog::audit
