#include "lake/catalog/losses.h"

#include <algorithm>
#include <utility>

#include "common/fleet/gap.h"
#include "common/uplink/late_numbers.h"

namespace edgelog::catalog {

void Losses::take(std::string_view agent, std::string_view record, WallMillis at, const fleet::AgentClaim& claim) {
  constexpr std::size_t text_max = 255;
  const fleet::GapRecord told = fleet::read_gap(reader_, record, at);
  if (told.reason == uplink::late_numbers_reason) return;  // The table's rows only grow, so its hole stays.
  if (!told.topic.empty() && !topics_.contains(told.topic)) return;
  lake::Gap gap{
      claim.site, std::string(agent.size() > text_max ? "" : agent), told.topic, told.reason, told.from, told.until,
      told.events};
  if (!gap.from && claim.until.value() > 0) gap.from = std::min(claim.until, told.until);
  heard_.add(gap);
  has_news_ = true;
}

void Losses::start_again() { earlier_.merge(std::exchange(heard_, {})); }

void Losses::note_unread(const std::string& topic, WallMillis at) {
  if (std::exchange(unread_[topic], at) == at || at.value() == 0) return;
  lake::Gaps found;
  found.add({.topic = topic, .reason = "not_read", .until = at});
  earlier_.merge(found);
  has_news_ = true;
}

void Losses::set_unreadable(bool unreadable) {
  if (std::exchange(unreadable_, unreadable) != unreadable) has_news_ = true;
}

lake::Gaps Losses::rows() const {
  lake::Gaps all = earlier_;
  all.merge(heard_);
  if (unreadable_) all.add({.reason = lake::gaps_unreadable});
  return all;
}

}  // namespace edgelog::catalog
