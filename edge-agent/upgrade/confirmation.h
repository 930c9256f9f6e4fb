#pragma once
// U12: when a version on trial asks whether its order stands. A launcher passes it on the first vitals without trouble
// after the trial's length. So near the end, only the answer to a question from after the end clears the trouble, and
// for one message only. Pure.
#include <utility>

#include "common/base/time.h"

namespace edgelog::upgrade {

class Confirmation {
 public:
  static constexpr const char* missing = "no gateway has confirmed its order";

  explicit Confirmation(Instant trial_end) : trial_end_(trial_end) {}

  // It asks before the end too, so that a withdrawal cuts the trial short.
  bool is_due(Instant now) const { return asked_at_ == never || now - asked_at_ >= seconds(is_over(now) ? 2 : 15); }
  bool is_over(Instant now) const { return now >= trial_end_; }
  void asked(Instant now) { asked_at_ = now; }
  // An early answer shows the launcher that this version can deliver. Its clock may be ahead of ours by its grace.
  void answered(Instant now, bool to_last_question) {
    if (to_last_question ? is_over(now) : !is_over(now + seconds(30))) answered_ = true;
  }
  // Whether an answer has come since the last call.
  bool take() { return std::exchange(answered_, false); }

 private:
  const Instant trial_end_;
  Instant asked_at_ = never;
  bool answered_ = false;
};

}  // namespace edgelog::upgrade
