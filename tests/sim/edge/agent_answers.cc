// What an agent makes of answers when the leader has changed (docs/internals/delivery.md, rule 9). A slip here loses or
// repeats an event only if a second rare fault follows, so each answer is judged as it comes.
#include <algorithm>

#include "tests/sim/edge/agent_node.h"

namespace edgelog::sim::edge {

void AgentNode::hear_answers(const uplink::Answers& answers) {
  const std::vector<agent::StreamStatus> before = core().status();
  const auto life = life_;
  hear(uplink::encode(answers));
  if (!driver_ || life != life_) return;
  for (const uplink::LookAnswer& look : answers.looks) checked_topics_.erase(look.topic);
  for (const agent::StreamStatus& now : core().status()) {
    if (now.state.state == 0) checker_.flowing(index_, now.state.topic);
    const auto was =
        std::ranges::find_if(before, [&](const auto& each) { return each.state.topic == now.state.topic; });
    if (was == before.end()) continue;
    if (answers.looks.empty() && checked_topics_.contains(now.state.topic))
      base_.check(Check::old_answers_do_not_count, now.leader_epoch >= was->leader_epoch, [&] {
        return fmt::format("{}: a batch counts as stored under epoch {}, after the check under {}", now.state.topic,
                           now.leader_epoch.value(), was->leader_epoch.value());
      });
    if (answers.looks.size() == 1 && answers.batches.empty() && now.leader_epoch != was->leader_epoch)
      note_look(answers.looks.front());
  }
}

// The agent has taken over the look's epoch, so it has read the look.
void AgentNode::note_look(const uplink::LookAnswer& look) {
  if (look.expectation == static_cast<std::int8_t>(uplink::Expectation::replaced)) return;
  if (look.expectation == static_cast<std::int8_t>(uplink::Expectation::found)) checked_topics_.insert(look.topic);
  if (recovered_topics_.contains(look.topic)) return;  // the look of a recovery settles only the first lane
  for (const uplink::Sighting& sighting : look.sightings)
    if (const auto id = inherited_ids_.find(sighting.producer_id); sighting.is_fence && id != inherited_ids_.end())
      id->second = true;
}

void AgentNode::check_id(ProducerId id) {
  const auto inherited = inherited_ids_.find(id);
  base_.check(Check::shown_fence_is_heeded, inherited == inherited_ids_.end() || !inherited->second,
              [&] { return fmt::format("{} publishes under {:08x}, whose fence it has seen", name_, short_id(id)); });
}

}  // namespace edgelog::sim::edge
