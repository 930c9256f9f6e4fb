#pragma once
// What a message that failed, or may not have been understood, changes about the next ones. Times are steady.
#include "watch/alerts/journal.h"

namespace edgelog::ops::watch {

// Why a destination has not taken a message.
struct Refusal {
  enum class Cause : std::uint8_t { other, too_many, content };

  std::string what;
  Cause cause = Cause::other;
  std::int64_t retry_after_ms = 0;  // that it has asked for
};
Refusal::Cause cause_of_http_status(int status);

// The pause that one address has asked for. Some services ban a sender that keeps trying, so it holds for all messages.
class RateLimit {
 public:
  void note_refusal(const Refusal& refusal, std::int64_t now_ms);
  void note_success() { pause_ms_ = 0; }
  // Whether a pause of more than five minutes is running.
  bool is_long(std::int64_t now_ms) const { return now_ms < long_until_ms_; }
  // How long nothing may be sent.
  std::int64_t wait_ms(std::int64_t now_ms) const { return std::max<std::int64_t>(0, until_ms_ - now_ms); }

 private:
  std::int64_t until_ms_ = 0, pause_ms_ = 0, long_until_ms_ = 0;
};

// The ends that are repeated to one Alertmanager, whose manual asks for that. Its clock may differ from ours.
class RepeatedEnds {
 public:
  // Call it when Alertmanager has taken this news.
  void note_sent(const News& news, std::int64_t now_ms);
  // Adds the ends that are due to `news`, except those of which it has later news.
  void add_to(News& news, std::int64_t now_ms);

 private:
  struct End {
    Notice notice;
    std::int64_t from_ms;
  };
  std::map<std::string, End> ends_;  // by what Alertmanager knows an alert by
};

}  // namespace edgelog::ops::watch
