#pragma once
// Which sites get one bundle next, and whether to go on: one site, then up to 1 %, 10 % and all of those that are
// online. Sites that have the bundle already count, so a repeated command resumes where the last one stopped. Pure.
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace edgelog::ops::cli {

// More than 5 %.
inline bool are_too_many_failures(std::size_t failed, std::size_t sites) { return 20 * failed > sites; }

class Waves {
 public:
  struct Done {
    std::size_t sites = 0;
    std::int64_t messages = 0;  // that they mapped in their trials
    // Counts one site. A number from a site is not added as it is, because the sum could overflow.
    void add(std::int64_t its_messages);
  };
  // The sites that have failed with it in earlier commands.
  struct Failed {
    std::size_t retries;  // the first of `waiting`; they share their waves with no other site
    std::size_t offline;  // they cannot try again
  };
  // `waiting`: the online sites that lack the bundle, in the order in which they are to get it.
  Waves(std::vector<std::string> waiting, Done done, bool needs_messages, Failed earlier = {0, 0});

  // Empty: there is none. Not after a stop.
  std::vector<std::string> next();
  // Before finish(): these sites of the last wave do not count, so the next one fills their places.
  void replace(std::size_t sites) { total_ -= sites; }
  // How the last wave ended. Returns why no further site may get the bundle; empty: they may.
  std::string finish(Done applied, std::size_t failed);
  // Whether it has earned the trust for sites that nobody watches, such as those that are offline.
  bool is_proven() const { return done_.sites > 0 && (done_.messages > 0 || !needs_messages_); }
  bool has_failed() const { return failed_; }  // too many of the last wave
  const std::deque<std::string>& waiting() const { return waiting_; }

 private:
  std::deque<std::string> waiting_;
  std::size_t total_;
  const bool needs_messages_;
  Done done_;
  std::size_t retries_;
  std::size_t still_failed_;  // of the earlier failures: those that are offline or have failed again
  bool is_retry_ = false;     // the last wave
  bool failed_ = false;
  std::size_t stage_sites_ = 0;  // of the last wave, with those that an earlier command has served
};

}  // namespace edgelog::ops::cli
