// What a site cannot know of a log that went back (docs/internals/delivery.md, rule 12), or of a number that wraps.
#include <algorithm>

#include "tests/sim/edge/checker.h"

namespace edgelog::sim::edge {
namespace {

bool has_recovered(const agent::StreamRow* row, LeaderEpoch before_restore) {
  return row != nullptr && !row->went_back && row->leader_epoch > before_restore;
}

}  // namespace

void Checker::note_doubts(Event& event, const Record& record, Copy& copy) const {
  const agent::StreamRow* const row = stores_.at(event.agent)->stream(event.topic);
  copy.is_unplaced = (row != nullptr && row->log_replaced) || (copy.refilled && record.refill_epoch.value() < 0);
  if (std::ranges::any_of(event.put_back, [&](const Copy& lost) { return lost.producer == copy.producer; }))
    copy.sent_under = epoch_before_restore_.at({copy.topic, copy.partition});
  if (!copy.refilled || restored_at_.contains(copy.branch)) return;
  // This life knows of every loss from before it began the refill.
  for (Copy& lost : event.put_back) lost.loss_was_plain = lost.loss_was_plain || lost.lost_under < record.refill_epoch;
}

bool Checker::shows(const uplink::LookAnswer& look, const uplink::Sighting& sighting, const Copy& copy) {
  const bool is_it = copy.producer == sighting.producer_id && sighting.offset <= copy.offset && copy.offset < look.to;
  const bool stood_then = copy.sent_under && *copy.sent_under < look.leader_epoch;
  return is_it && stood_then && copy.retained;
}

void Checker::note_shown(int agent, const uplink::LookAnswer& look) {
  const agent::StreamRow* const row = stores_.at(agent)->stream(look.topic);
  const bool reports_loss = look.expectation == static_cast<std::int8_t>(uplink::Expectation::replaced);
  if (row == nullptr || row->log_replaced || (!row->went_back && !reports_loss)) return;
  for (const uplink::Sighting& s : look.sightings)
    for (auto at = events_.lower_bound({s.origin, s.first});
         at != events_.end() && at->first.origin == s.origin && at->first.index <= s.last; ++at)
      for (Copy& copy : at->second.copies)
        if (shows(look, s, copy) && !copy.shown_at) {
          copy.shown_at = transactions_[agent];
          ever_shown_.emplace(at->first, &at->second);
        }
}

// An agent may die before it has written down what a look showed. The first transaction may have been under way.
void Checker::forget_shown(int agent) {
  for (const auto& [key, event] : ever_shown_)
    for (Copy& copy : event->copies)
      if (event->agent == agent && copy.shown_at && transactions_[agent] < *copy.shown_at + 2) copy.shown_at.reset();
}

// Call it before anything that makes a site's past look different: retention, and another restore.
void Checker::note_plain_losses(const std::string& topic, std::int32_t partition) {
  const auto start = retained_from_.find({topic, partition});
  for (const auto& [key, event] : ever_lost_)
    for (Copy& lost : event->put_back) {
      if (lost.loss_was_plain || lost.partition != partition || lost.topic != topic) continue;
      if (start != retained_from_.end() && lost.batch < start->second) continue;
      lost.loss_was_plain = event->has_left && has_recovered(stores_.at(event->agent)->stream(topic), lost.lost_under);
    }
}

void Checker::retention(const std::string& topic, std::int32_t partition, Offset start) {
  note_plain_losses(topic, partition);
  auto& retained = retained_[{topic, partition}];
  for (auto at = retained.begin(); at != retained.end() && at->first < start; at = retained.erase(at))
    for (Copy& c : at->second->copies) {
      if (!c.retained || c.offset >= start || c.partition != partition || c.topic != topic) continue;
      c.retained = false;
      c.expired_early = c.sent_under && !has_recovered(stores_.at(at->second->agent)->stream(topic), *c.sent_under);
    }
  retained_from_[{topic, partition}] = start;
}

// The copy has expired at an offset that its site cannot know, or must not trust. A site that has no answer for a batch
// of a refill knows of that doubt.
bool Checker::may_be_refilled_again(const Copy& copy) const {
  const bool was_acknowledged = !copy.refilled || succeeded_.contains({copy.producer, copy.sequence});
  return !copy.retained && (copy.is_unplaced || (copy.expired_early && !copy.shown_at && was_acknowledged));
}

// Once retention has passed its offset, a lost event looks like an expired one.
bool Checker::is_hidden_loss(const Copy& lost) const {
  const auto start = retained_from_.find({lost.topic, lost.partition});
  const bool is_passed = start != retained_from_.end() && lost.batch < start->second;
  return is_passed && !lost.loss_was_plain;
}

// It lies in a run of missing numbers, of which the site's own server has lost half a modulus. The server has lost it
// too, or it looks like a repeat.
bool Checker::is_hidden_by_wrap(const Fact& missing) const {
  if (plan_.modulus == 0 || keys_of_.contains(missing.id)) return false;
  std::int64_t last_taken = 0, lost = 0;
  for (const auto& [id, fact] : made_) {
    if (fact->device != missing.device || fact->boot != missing.boot) continue;
    if (!keys_of_.contains(id)) {
      lost += static_cast<std::int64_t>(lost_at_site_.count(id));
      continue;
    }
    if (id > missing.id) break;
    last_taken = fact->number;
    lost = 0;
  }
  const std::int64_t half = plan_.modulus / 2, ahead = (missing.number - last_taken) % plan_.modulus;
  const bool looks_repeated = kinds_.at(missing.device) == DeviceKind::numbered && (ahead == 0 || ahead > half);
  return lost >= half && (lost_at_site_.contains(missing.id) || looks_repeated);
}

}  // namespace edgelog::sim::edge
