#pragma once
// Counts and logs the requests of an HTTP input that never reached its mapping, because few devices show the answer to
// anybody. Thread-safe.
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/http/message.h"

namespace edgelog::agent {

class HttpRejections {
 public:
  HttpRejections(std::string input, bool accepts_get) : input_(std::move(input)), accepts_get_(accepts_get) {}

  void note(const http::Request& request, int status, std::string_view why, Instant now);
  // A Digest login begins with a 401. That is a rejection only if its sender does not log in soon afterwards.
  void note_challenge(const http::Request& request, std::string_view why, Instant now);
  void note_login(const std::string& peer, Instant now);
  void report_unanswered_challenges(Instant now);

  const Counter& count() const { return count_; }
  const Counter& wrong_logins() const { return wrong_logins_; }  // or missing ones

 private:
  struct Challenged {
    std::string complaint;  // about the first
    Instant due;
    std::uint64_t count = 0;
  };
  std::string complaint(const http::Request& request, std::string_view why) const;
  void report(const std::string& complaint, std::uint64_t count, Instant now);

  const std::string input_;
  const bool accepts_get_;
  std::mutex mutex_;
  Counter count_, wrong_logins_;
  log::RateLimit complaints_{5, seconds(60)};
  std::map<std::string, Challenged> challenged_;  // by peer
  Instant next_report_{};
};

}  // namespace edgelog::agent
