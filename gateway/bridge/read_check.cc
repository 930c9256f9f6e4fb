#include "gateway/bridge/read_check.h"

#include <algorithm>

namespace edgelog::gateway {
namespace {
constexpr Duration check_timeout = seconds(5), repeat = seconds(30);
}

void ReadCheck::connected(Instant now) {
  passed_ = false;
  send_at_ = now;
  late_at_ = never;
}

void ReadCheck::disconnected() {
  passed_ = false;
  send_at_ = late_at_ = never;
}

void ReadCheck::sent(Instant now) {
  send_at_ = now + repeat;
  late_at_ = std::min(late_at_, now + check_timeout);
}

void ReadCheck::done() {
  passed_ = true;
  send_at_ = late_at_ = never;
}

Instant ReadCheck::deadline(Instant now) const { return now >= late_at_ ? send_at_ : std::min(send_at_, late_at_); }

}  // namespace edgelog::gateway
