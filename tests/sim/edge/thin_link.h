#pragma once
// A site's link with a rate, a delay, a buffer and resets, and the checks that the agent makes good use of it.
#include <functional>
#include <map>
#include <set>

#include "tests/sim/edge/faults.h"

namespace edgelog::sim::edge {

// Carries messages in order in each direction. Without a thin link in the plan, each one passes at once.
class ThinLink {
 public:
  ThinLink(Base& base, const LinkPlan& plan) : base_(base), plan_(plan) {}

  void up(std::size_t payload_bytes, std::function<void()> arrive) { carry(up_, payload_bytes, std::move(arrive)); }
  void down(std::size_t payload_bytes, std::function<void()> arrive) { carry(down_, payload_bytes, std::move(arrive)); }
  // Loses what is under way. What the modem has buffered still takes its time on the air.
  void reset();

 private:
  void carry(Instant& busy_until, std::size_t payload_bytes, std::function<void()> arrive);

  Base& base_;
  const LinkPlan& plan_;
  Instant up_{}, down_{};  // when each direction has sent all that it was given
  std::uint64_t connection_ = 0;
};

// For seeds in which the link is the only fault.
class LinkChecker {
 public:
  LinkChecker(Base& base, const Plan& plan) : base_(base), plan_(plan) {}

  // So many bytes of this batch were handed to the link.
  void sent(const Content& content, std::size_t bytes);
  void committed(const std::string& topic, const Content& content);
  // The backlog must have arrived by then.
  Instant backlog_due() const;
  void check_backlog();

 private:
  Base& base_;
  const Plan& plan_;
  std::map<std::pair<ProducerId, Sequence>, std::int64_t> sent_bytes_;
  std::set<std::uint64_t> backlog_arrived_;  // facts
  Instant first_door_at_ = never;
};

}  // namespace edgelog::sim::edge
