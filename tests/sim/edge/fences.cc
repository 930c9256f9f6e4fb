// Checks that restarts, elections and lost messages alone cost no fence.
#include <algorithm>

#include "common/wire/errors.h"
#include "tests/sim/edge/checker.h"

namespace edgelog::sim::edge {

void Checker::another_leader(const std::string& topic, std::int32_t partition, LeaderEpoch deposed) {
  deposed_.emplace(topic, partition, deposed);
}

// Rule 9: only a fence tells a deposed leader's report of a loss from a topic that was created again.
// The agent may believe that report only if it came under a later epoch than the stored one.
bool Checker::has_cause_to_fence(int agent, const agent::StreamRow& row, ProducerId id) const {
  if (row.went_back && row.leader_epoch <= row.intact_epoch) return false;
  return misled_.contains({agent, row.topic}) || may_be_fenced_.contains(id);
}

// Rule 6: an answer does not name the copy that it is for. So two late refusals of a batch that had overtaken an older
// one look like those of a log that has lost the older one.
void Checker::note_outdated_refusal(const uplink::BatchAnswer& answer) {
  if (answer.batch.producer_epoch != uplink::event_epoch) return;
  Awaited& awaited = awaited_[answer.batch.producer_id];
  if (answer.error == 0 && answer.batch.last >= awaited.first) awaited = {answer.batch.last + 1};
  const bool is_out_of_order = answer.error == static_cast<std::int16_t>(wire::ErrorCode::out_of_order_sequence_number);
  if (is_out_of_order && answer.batch.first == awaited.first && ++awaited.refusals == 2)
    may_be_fenced_.insert(answer.batch.producer_id);
}

// Rule 6: the world hides topics from gateways for up to a minute, and an error that lasts 10 s begins a recovery.
void Checker::note_lasting_denial(const uplink::BatchAnswer& answer) {
  if (answer.error != static_cast<std::int16_t>(wire::ErrorCode::topic_authorization_failed)) return;
  Instant& since = awaited_[answer.batch.producer_id].denied;
  since = std::min(since, base_.now);
  if (base_.now - since >= seconds(10)) may_be_fenced_.insert(answer.batch.producer_id);
}

// Rule 9: an id that the agent has had to forget looks like that of another life.
void Checker::note_forgotten_id(int agent, const uplink::LookAnswer& look) {
  const Store& store = *stores_.at(agent);
  const agent::StreamRow* const row = store.stream(look.topic);
  if (!plan_.ordinary || row == nullptr || look.sightings.empty()) return;
  std::set<ProducerId> known;
  for (const agent::ProducerRow& producer : store.read().producers)
    if (producer.stream == row->id) known.insert(producer.id);
  if (known.size() < agent::Config{}.producers_max) return;
  for (const uplink::Sighting& sighting : look.sightings) {
    if (!store.has_forgotten(sighting.producer_id)) continue;
    may_be_fenced_.insert(sighting.producer_id);
    may_be_fenced_.insert(known.begin(), known.end());
  }
}

// After a crash, the agent's own fence looks like that of another life, which puts all ids of the stream in doubt.
void Checker::fencing(int agent, const std::string& topic, ProducerId id) {
  const Store& store = *stores_.at(agent);
  const agent::StreamRow* const row = store.stream(topic);
  base_.check(Check::no_needless_fence, !plan_.ordinary || (row != nullptr && has_cause_to_fence(agent, *row, id)),
              [&] { return fmt::format("{}: {:08x} is fenced, and nothing asks for it", topic, short_id(id)); });
  fencing_[{agent, topic}].insert(id);
  if (!plan_.ordinary || row == nullptr) return;
  for (const agent::ProducerRow& known : store.read().producers)
    if (known.stream == row->id) may_be_fenced_.insert(known.id);
}

void Checker::flowing(int agent, const std::string& topic) {
  if (misled_.contains({agent, topic}) && !stores_.at(agent)->stream(topic)->went_back) misled_.erase({agent, topic});
}

}  // namespace edgelog::sim::edge
