// Checks of what an agent counts, and of what it turns away or drops since it has no room.
#include <algorithm>

#include "tests/sim/edge/agent_node.h"

namespace edgelog::sim::edge {

using namespace agent;

std::map<std::string, std::int64_t> AgentNode::accounts() const {
  std::map<std::string, std::int64_t> all;
  for (const StreamStatus& s : core().status()) all[s.state.topic] = s.state.bytes;
  return all;
}

void AgentNode::judge_accounts() {
  if (!driver_ || !core().all_durable()) return;
  auto held = store_.accounts();
  const bool deletions_wait = plan_.deletion_linger > Duration{0} && !healed_;
  for (const auto& [topic, bytes] : accounts())
    base_.check(Check::account_is_right, deletions_wait ? bytes <= held[topic] : bytes == held[topic],
                [&, at = topic, counted = bytes] {
                  return fmt::format("{}: {} counts {} bytes, and holds {}", name_, at, counted, held[at]);
                });
}

// Something is turned away or dropped only where there is no room, and no more than has to be.
void AgentNode::judge_room(const SiteMessage& message, Outcome outcome,
                           const std::map<std::string, std::int64_t>& before) {
  const Taken& taken = message.taken;
  const bool turned_away = outcome == Outcome::blocked || outcome == Outcome::later || outcome == Outcome::dropped;
  if (short_of_space_)
    return base_.check(Check::bound_is_kept, outcome != Outcome::taken && outcome != Outcome::dropped,
                       [&] { return name_ + " takes a message, and is short of space"; });
  bool full = false;
  for (const auto& [topic, bytes] : before.empty() ? before : accounts()) {
    if (topic == uplink::gaps_topic || topic == uplink::dead_letter_topic) continue;
    std::int64_t came = 0;
    for (std::size_t i = 0; i < taken.events.size(); ++i)
      if (message.topics[i] == topic) came += taken.events[i].bytes + config_.event_overhead;
    const auto had = before.find(topic);
    const std::int64_t all = (had == before.end() ? 0 : had->second) + came;
    const std::int64_t most = config_.defaults.bytes_max, over = all - most;
    full = full || (came > 0 && over > 0);
    if (outcome != Outcome::taken) continue;
    const std::int64_t went = all - bytes;
    base_.check(
        Check::bound_is_kept, went <= (over > 0 ? std::max(over, most / 16) + config_.batch_bytes : 0),
        [&, at = topic] { return fmt::format("{}: {} bytes of {} were dropped, of {}", name_, went, at, all); });
    // But for what is published.
    base_.check(Check::bound_is_kept, bytes <= most + 5 * config_.batch_bytes,
                [&, at = topic, now = bytes] { return fmt::format("{}: {} holds {} bytes", name_, at, now); });
  }
  // A stream that may not drop its oldest events is full before the log is.
  const bool log_nearly_full = store_.bytes() > config_.log_bytes_max / 8 * 7;
  base_.check(Check::bound_is_kept, !turned_away || full || log_nearly_full,
              [&] { return name_ + " turns a message away, and its streams have room"; });
  base_.check(Check::bound_is_kept, outcome != Outcome::blocked || taken.kind != SourceKind::ring,
              [&] { return name_ + " lets a ring hold up what is behind it"; });
  if (outcome == Outcome::refused) base_.fail(name_ + ": refuses a message");
}

}  // namespace edgelog::sim::edge
