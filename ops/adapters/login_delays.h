#pragma once
// Slows down the guessing of passwords. It refuses attempts for a while and never sleeps, because threads are few.
// Pure.
#include <map>
#include <string>
#include <utility>

#include "common/base/time.h"

namespace edgelog::ops {

class LoginDelays {
 public:
  // After this many failures for one name from one address, the pause starts at a second and doubles up to a minute.
  static constexpr int name_failures_max = 5;
  // After this many for all names, the address gets one attempt a second. Everybody behind a tunnel may share it.
  static constexpr int address_failures_max = 30;
  static constexpr std::size_t counters_max = 10'000;

  // Returns whether an attempt must be refused without a look at its password.
  bool refuses(const std::string& address, const std::string& name, Instant now) const;
  // Counts an attempt as failed. Call it before the check, so that attempts in parallel count too.
  void attempt(const std::string& address, const std::string& name, Instant now);
  void succeeded(const std::string& address, const std::string& name);
  // Takes back an attempt whose password could not be checked.
  void withdraw(const std::string& address, const std::string& name);

 private:
  using Key = std::pair<std::string, std::string>;  // An address, and a name or nothing.
  struct Counter {
    int failures = 0;
    Instant last{}, refuses_until{};
  };
  static Key key_of(const std::string& address, const std::string& name) {
    return {address, '/' + name.substr(0, 256)};
  }
  Counter& count(const Key& key, Instant now);

  std::map<Key, Counter> counters_;
};

}  // namespace edgelog::ops
