#include "tests/sim/commands/relay.h"

#include "common/fleet/declaration.h"

namespace edgelog::sim::commanding {

void Relay::later(Duration wait, std::function<void()> what) {
  stage_.after(wait, [this, life = life_, action = std::move(what)] {
    if (!core_ || life != life_) return;
    action();
    settle();
  });
}

void Relay::start() {
  if (core_) return;
  stage_.say("gateway {} starts", index_);
  ++life_;
  armed_ = never;
  core_.emplace();
  core_->twin(agent_name, twins_);
  declare();
  own(owns_);
  every_second();
}

void Relay::declare() {
  const Log& log = stage_.log;
  core_->declare({{command_topic, log.topic}});
  epoch_ = log.topic.epoch;
  const auto index_of = [](const fleet::LogPlace& place) {
    return static_cast<std::size_t>(place.in({}, 0).offset.value());
  };
  read_ = {index_of(log.bookmark.commands), index_of(log.bookmark.handovers), index_of(log.bookmark.outcomes)};
  stage_.say("gateway {} reads from command {}, handover {} and outcome {}", index_, read_[0], read_[1], read_[2]);
  core_->begin_at(command_topic, log.bookmark.commands.in({}, 0));
  if (read_[1] < log.handovers_start) core_->miss_handovers();
  read_[1] = std::max(read_[1], log.handovers_start);
  read_until_ = {};
  bookmarker_ = gateway::Bookmarker(seconds(15));
}

void Relay::write_bookmark() {
  if (!read_until_[0] || !read_until_[1] || !read_until_[2]) return;
  const auto place = [this](std::size_t which) {
    return fleet::LogPlace{{}, {{epoch_, Offset{static_cast<std::int64_t>(read_[which])}}}};
  };
  const auto next = bookmarker_.step(
      stage_.now, {{place(0), place(1), place(2)}, *read_until_[0], core_->log().first_open(command_topic)});
  if (next) stage_.log.bookmark = *next;
}

void Relay::every_second() {
  later(seconds(1), [this] {
    if (epoch_ != stage_.log.topic.epoch) declare();
    write_bookmark();
    log_changed();
    every_second();
  });
}

void Relay::own(bool owns) {
  owns_ = owns;
  later(Duration{0}, [this] {
    core_->own(owns_ ? ~gateway::Shards{} : gateway::Shards{});
    if (owns_) ports_.call();
  });
}

void Relay::twins(bool there) {
  twins_ = there;
  later(stage_.between(Duration{0}, learning_time), [this] { core_->twin(agent_name, twins_); });
}

void Relay::hear(const Buffer& poll) {
  later(Duration{0}, [this, poll] { core_->polled(stage_.now, agent_name, uplink::command_poll_in(poll).value()); });
}

void Relay::hear_will() {
  later(Duration{0}, [this] { core_->offline(stage_.wall(), agent_name); });
}

void Relay::log_changed() {
  for (std::size_t which = 0; which < read_.size(); ++which)
    later(milliseconds(stage_.random.between(1, 20)), [this, which] { read(which); });
}

void Relay::read(std::size_t which) {
  const Log& log = stage_.log;
  if (epoch_ != log.topic.epoch || stage_.now < stalled_until_[which]) return;
  if (stage_.strikes(Fault::gateway_lags, 5))
    stalled_until_[which] = stage_.now + seconds(stage_.random.between(1, 30));
  if (which == 0 && !read_until_[1]) return;
  if (which == 1 && read_[1] < log.handovers_start) return declare();
  std::size_t& at = read_[which];
  read_until_[which] = stage_.now;
  if (which == 0) {
    for (; at < log.commands.size(); ++at) core_->logged(stage_.wall(), log.commands[at]);
    core_->caught_up(command_topic, stage_.now);
  } else if (which == 1) {
    for (; at < log.handovers.size(); ++at) core_->logged(log.handovers[at]);
    core_->caught_up(std::string(fleet::handovers_topic), stage_.now);
  } else {
    for (; at < log.outcomes.size(); ++at) core_->logged(gateway::LoggedOutcome{log.outcomes[at].id});
    core_->caught_up(std::string(uplink::outcomes_topic), stage_.now);
  }
}

// A write that has left may still reach the log after its gateway has died.
void Relay::settle() {
  core_->offer(stage_.now, stage_.wall(), [this](const std::string&, const uplink::CommandOffer& offer) {
    for (const uplink::Command& command : offer.commands)
      stage_.say("gateway {} offers run {} {}{}{}{}", index_, offer.run.value(), command.value,
                 command.history ? ", history" : "", command.handed_before ? ", handed before" : "",
                 command.superseded ? ", superseded" : "");
    ports_.offer(uplink::encode(offer));
    return true;
  });
  for (const gateway::Handover& handover : core_->take_handovers(100))
    if (!stage_.strikes(Fault::write_failed, 100))
      stage_.after(stage_.strikes(Fault::gateway_lags, 30) ? seconds(5) : milliseconds(5),
                   [this, handover] { ports_.handover(handover); });
  for (const gateway::ServerOutcome& one : core_->take_outcomes(stage_.now, stage_.wall(), 100))
    if (!stage_.strikes(Fault::write_failed, 100))
      stage_.after(milliseconds(5), [this, one] { ports_.outcome(one.outcome); });

  const Instant deadline = core_->deadline(stage_.now, stage_.wall());
  if (deadline >= armed_) return;
  armed_ = deadline;
  later(std::max(deadline - stage_.now, microseconds(100)), [this, deadline] {
    if (armed_ == deadline) armed_ = never;
  });
}

}  // namespace edgelog::sim::commanding
