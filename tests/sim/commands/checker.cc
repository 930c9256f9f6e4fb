#include "tests/sim/commands/checker.h"

#include "common/json/object.h"

namespace edgelog::sim::commanding {

using fleet::Fate;

void Checker::sent(const gateway::LoggedCommand& command, bool allowed, bool must_arrive) {
  facts_.push_back({command, allowed, must_arrive});
  facts_.back().sent_to_twins = twins_since_ + learning_time < stage_.now;
}

void Checker::handed(const gateway::Handover& handover) {
  for (Fact& fact : facts_)
    if (fact.restored_at == never && fact.logged.id.epoch == handover.through.epoch &&
        fact.logged.id.offset <= handover.through.offset)
      fact.handed = true;
}

void Checker::restored() {
  for (Fact& fact : facts_) fact.restored_at = std::min(fact.restored_at, stage_.now);
}

void Checker::twins(bool there) {
  twins_since_ = there ? stage_.now : never;
  had_twins_ = true;
  for (Fact& fact : facts_) fact.sent_to_twins = false;
}

Checker::Fact& Checker::fact_of(std::string_view json) {
  return facts_.at(static_cast<std::size_t>(json::Object::parse(json).value().integer("n")));
}

void Checker::published(const Run& run, const commands::Publication& publication, Duration time_left,
                        bool reaches_device) {
  Fact& fact = fact_of(publication.payload);
  const fleet::CommandId& id = fact.logged.id;
  const std::string what = fmt::format("{} {}", fact.logged.key, fact.logged.value);
  stage_.say("published {}, {}", what, reaches_device ? "and the device has it" : "but it is lost");
  stage_.expect(Check::allowed, fact.allowed && publication.topic == fact.logged.key + "/set", what);

  const bool may_repeat = publication.rule->latest && fact.outcome_at >= run.started;
  stage_.expect(Check::at_most_once, fact.publishes++ == 0 || may_repeat, what);
  const commands::Received noted{id.topic, {.position = {{}, id.epoch, id.offset}, .timestamp = id.sent}};
  stage_.expect(Check::noted_first, commands::Ledger(run.disk).find(noted).has_value(), what);

  const std::int64_t age_ms = to_millis(stage_.wall() - id.sent), expiry_ms = to_millis(time_left) / 1000 * 1000;
  stage_.expect(Check::never_late,
                expiry_ms > 0 && age_ms + expiry_ms <= to_millis(stage_.lifetime()) &&
                    age_ms >= -to_millis(uplink::command_ahead_max),
                fmt::format("{} is {} ms old, and may wait {} ms more", what, age_ms, expiry_ms));
  // What was on its way to a running agent when the log was restored is no history.
  const bool under_way = fact.handed && run.started < fact.restored_at + learning_time;
  stage_.expect(Check::no_history, id.sent >= stage_.log.topic.declared && (fact.restored_at == never || under_way),
                what);
  stage_.expect(Check::twins_idle, !fact.sent_to_twins, what);

  if (!reaches_device) return;
  ++fact.deliveries;
  const std::ptrdiff_t number = &fact - facts_.data();
  const std::ptrdiff_t before = std::exchange(last_delivered_[fact.logged.key], number);
  stage_.expect(Check::in_order, before <= number || had_twins_, fmt::format("{} after number {}", what, before));
}

// After a restore, nobody may know any more what was published before it.
void Checker::check_truth(const Fact& fact, const fleet::CommandOutcome& outcome) {
  const bool denies = outcome.fate != Fate::published && outcome.fate != Fate::unknown;
  const bool excused = fact.restored_at != never || had_twins_;
  const bool has_successor = std::ranges::any_of(facts_, [&](const Fact& other) {
    const bool is_newer = &other > &fact || fact.logged.id.sent + uplink::command_ahead_max < other.logged.id.sent;
    return is_newer && other.logged.key == fact.logged.key;
  });
  stage_.expect(Check::outcome_true,
                outcome.id == fact.logged.id && (outcome.fate != Fate::published || fact.deliveries > 0) &&
                    (!denies || fact.deliveries == 0 || excused) && (outcome.fate != Fate::replaced || has_successor),
                fmt::format("{}, but the device got it {} times", fleet::outcome_json(outcome), fact.deliveries));
}

void Checker::said(const commands::Entry& entry) {
  const Fact& fact = fact_of(entry.outcome->command);
  stage_.say("the site says {}", fleet::outcome_json(*entry.outcome));
  stage_.expect(Check::outcome_true, entry.key == fact.logged.key && entry.correlation == fact.logged.correlation,
                "the key or the correlation of " + fact.logged.value);
  check_truth(fact, *entry.outcome);
}

void Checker::logged(const fleet::CommandOutcome& outcome) {
  Fact& fact = fact_of(outcome.command);
  if (fact.restored_at == never) fact.outcome_at = std::min(fact.outcome_at, stage_.now);
}

void Checker::finish() {
  std::map<fleet::CommandId, fleet::CommandOutcome> strongest;
  for (const fleet::CommandOutcome& outcome : stage_.log.outcomes)
    if (auto [known, added] = strongest.emplace(outcome.id, outcome); fleet::supersedes(outcome, known->second))
      known->second = outcome;
  for (const gateway::LoggedCommand& command : stage_.log.commands) {
    const auto found = strongest.find(command.id);
    stage_.expect(Check::has_outcome, found != strongest.end(), command.value);
    if (found == strongest.end()) return;
    const Fact& fact = fact_of(command.value);
    const Fate fate = found->second.fate;
    check_truth(fact, found->second);
    if (fact.must_arrive)
      stage_.expect(Check::arrives, fate == Fate::published || fate == Fate::replaced,
                    fleet::outcome_json(found->second));
  }
}

}  // namespace edgelog::sim::commanding
