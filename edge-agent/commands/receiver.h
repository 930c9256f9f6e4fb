#pragma once
// What one connection has heard of a hub or device that takes commands, and whether a command should wait for it. Pure.
#include <optional>
#include <string_view>

#include "common/base/time.h"

namespace edgelog::commands {

class Receiver {
 public:
  // A retained status follows the subscription, and a hub says `online` before it subscribes.
  static constexpr Duration status_wait = seconds(1), start_wait = seconds(2);

  explicit Receiver(Instant now) : ready_at_(now + status_wait) {}

  void subscribed(Instant now) {
    if (!online_) ready_at_ = now + status_wait;
  }
  void said(Instant now, bool online, bool retained) {
    if (online_ == online) return;
    online_ = online;
    answered_ = false;
    ready_at_ = retained ? now : now + start_wait;
  }
  // A retained `online` outlives a power cut that ends hub and server together. So a hub that can answer has to.
  void can_answer() { can_answer_ = true; }
  void answered() { online_ = answered_ = true; }
  // An `offline` can be stale too: the will of a hub's old connection may follow the `online` of its new one.
  bool is_worth_asking() const { return !answered_ && (!online_ || can_answer_); }
  bool is_offline() const { return online_ == false; }

  // How to go on with "the receiver ..."; empty: publish. `needs_proof`: the server's answer will not tell whether
  // anybody has got the command.
  std::string_view obstacle(Instant now, bool needs_proof, bool may_ask) const {
    if (is_offline()) return "was offline";
    if (now < ready_at_ || (needs_proof && !online_)) return "was not known to be online";
    return needs_proof && may_ask && is_worth_asking() ? "did not answer" : "";
  }

 private:
  std::optional<bool> online_;
  bool can_answer_ = false, answered_ = false;
  Instant ready_at_;
};

}  // namespace edgelog::commands
