#pragma once
// U12: when a version on trial asks whether its order stands. A launcher passes it on the first vitals without trouble
// after the trial's length, so each answer clears the trouble for one message only, however long it took to come. Pure.
#include <utility>

#include "common/base/time.h"

namespace edgelog::upgrade {

class Confirmation {
 public:
  static constexpr const char* missing = "no gateway has confirmed its order";

  explicit Confirmation(Instant trial_end) : trial_end_(trial_end) {}

  // The launcher's clock began earlier than ours. So it asks before the end too, twice within the launcher's grace.
  bool is_due(Instant now) const { return asked_at_ == never || now - asked_at_ >= seconds(now < trial_end_ ? 15 : 2); }
  void asked(Instant now) { asked_at_ = now; }
  void answered() { answered_ = true; }
  // Whether an answer has come since the last call.
  bool take() { return std::exchange(answered_, false); }
  Instant trial_end() const { return trial_end_; }

 private:
  const Instant trial_end_;
  Instant asked_at_ = never;
  bool answered_ = false;
};

}  // namespace edgelog::upgrade
