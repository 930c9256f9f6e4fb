#include "gateway/bridge/command_carrier.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "common/base/log.h"
#include "common/fleet/records.h"
#include "gateway/bridge/command_records.h"
#include "gateway/bridge/obstacles.h"
#include "gateway/bridge/outcome_check.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
namespace {

// Both keep a batch below any max.message.bytes that Kafka has by default.
constexpr std::size_t handovers_at_once = 1000, outcomes_at_once = 200;
constexpr Duration command_write_timeout = seconds(10), command_write_pause = milliseconds(500);
constexpr Duration bookmarks_pause = seconds(1);

}  // namespace

CommandCarrier::CommandCarrier(Courier::Ports ports, Courier& courier, Events events)
    : ports_(std::move(ports)),
      courier_(courier),
      events_(std::move(events)),
      tail_(ports_.client, ports_.timer,
            {[this](const Tail::Record& record) { take(record); },
             [this] {
               due_ = true;
               events_.changed();
             }}),
      handovers_{std::string(fleet::handovers_topic)},
      outcomes_{std::string(uplink::outcomes_topic)},
      register_(register_topic) {}

const client::TopicState* CommandCarrier::find_topic(std::string_view name) const {
  const auto found = ports_.client.metadata().topics().find(name);
  const bool exists = found != ports_.client.metadata().topics().end() && !found->second.partitions.empty();
  return exists ? &found->second : nullptr;
}

const Courier::Declarations* CommandCarrier::known_declarations() const {
  static const Courier::Declarations none;
  if (!ports_.client.metadata().known()) return nullptr;
  return find_topic(fleet::sites_topic) ? courier_.declarations() : &none;
}

bool CommandCarrier::is_for_commands(const std::string& topic) const {
  if (!declarations_ || !declarations_->contains(topic)) return false;
  const client::TopicState* const state = find_topic(topic);
  return !state || state->id == declarations_->at(topic).topic_id;
}

std::string CommandCarrier::fault_of(const std::string& topic, const fleet::Declaration& declaration) const {
  const std::string declare = fmt::format("`edgelog topic set {} --commands AGE`", topic);
  const std::string withdraw = fmt::format("`edgelog topic set {} --commands off`", topic);
  for (const std::string& needed : {topic, handovers_.topic, outcomes_.topic, register_})
    if (!find_topic(needed))
      return fmt::format("{}; if that topic was deleted, run {} instead", denial_text("see", needed),
                         needed == topic       ? withdraw
                         : needed == register_ ? "`edgelog site rebuild`"
                                               : declare);
  for (const auto& [needed, id] :
       {std::pair(topic, declaration.topic_id), std::pair(handovers_.topic, declaration.handovers_id)}) {
    if (find_topic(needed)->id != id)
      return fmt::format("topic {} was created again or undeleted: run {} or {}", needed, declare, withdraw);
    if (find_topic(needed)->partitions.size() > 1)
      return fmt::format("topic {} has more than one partition: delete it, and declare {} again", needed, topic);
  }
  return courier_.command_secret().empty() ? "the secret for commands is missing in edgelog.sites: run " + declare : "";
}

void CommandCarrier::review_declarations() {
  const Courier::Declarations* const declared = known_declarations();
  if (declared && declarations_ != *declared) {
    const bool had_some = declarations_ && !declarations_->empty();
    declarations_ = *declared;
    declarations_changed_at_ = ports_.timer.now();
    if (had_some || !declared->empty()) events_.redeclared();
    if (!declared->empty()) ports_.client.refresh_metadata();
  }
  if (!declarations_) return;
  CommandTopics topics;
  fault_.clear();
  for (const auto& [name, declaration] : *declarations_) {
    const std::string fault = fault_of(name, declaration);
    // A topic is declared a moment after it was created, so older metadata may lack it.
    if (!fault.empty() && ports_.client.metadata().at() > declarations_changed_at_)
      fault_ = fmt::format("the commands of {} reach no site, because {}", name, fault);
    if (fault.empty())
      topics[name] = {declaration.wait, declaration.since, find_topic(name)->partitions[0].leader_epoch,
                      declaration.end, declaration.again};
  }
  if (topics_ == topics) return;
  topics_ = std::move(topics);
  read_again();
}

void CommandCarrier::read_again() {
  for (const std::string& topic : std::exchange(followed_, {})) tail_.drop(topic);
  core_.declare(*topics_);
  bookmarkers_.clear();
  register_marked_ = misses_handovers_ = false;
  awaits_bookmarks_ = !known_declarations();  // After a restore, edgelog.sites is read again too.
  if (topics_->empty() || awaits_bookmarks_) return;
  tail_.follow(followed_.emplace_back(register_), {});
  std::optional<fleet::LogPlace> handovers, outcomes;
  for (const auto& [name, topic] : *topics_) {
    const Uuid id = declarations_->at(name).topic_id;
    fleet::Bookmark from = courier_.bookmark(name);
    if (from.commands.topic_id != id) from = {};
    core_.begin_at(name, from.commands.in(id, 0));
    tail_.follow(followed_.emplace_back(name), from.commands);
    bookmarkers_.try_emplace(name);
    handovers = fleet::earliest_of(handovers.value_or(from.handovers), from.handovers);
    outcomes = fleet::earliest_of(outcomes.value_or(from.outcomes), from.outcomes);
    LOG(info, "reading the commands of topic {} from offset {}", name, from.commands.in(id, 0).offset.value());
  }
  tail_.follow(followed_.emplace_back(handovers_.topic), *handovers);
  tail_.follow(followed_.emplace_back(outcomes_.topic), *outcomes);
}

// No command is read, and so none is offered, before the register and the handovers have been read to their ends.
bool CommandCarrier::must_hold(const std::string& topic) const {
  if (topic == handovers_.topic || topic == register_) return false;
  if (topic == outcomes_.topic) return !core_.log().has_room_for_outcomes();
  return !register_marked_ || !tail_.read_until(register_) || !tail_.read_until(handovers_.topic) ||
         !core_.log().has_room_for_commands();
}

void CommandCarrier::note_ends() {
  if (tail_.has_missed_records(handovers_.topic) && !std::exchange(misses_handovers_, true)) {
    LOG(warning,
        "records of {} were deleted, so the commands that wait now may have been published; they become "
        "`unknown` unless their table has `latest`",
        handovers_.topic);
    core_.miss_handovers();
  }
  for (const std::string& topic : followed_)
    if (const auto until = tail_.read_until(topic)) core_.caught_up(topic, *until);
}

// Without the secret the site must keep its outcomes, so that error is one that may pass.
wire::ErrorCode CommandCarrier::check_outcomes(const std::string& agent, Bytes batch) {
  if (!courier_.declarations() || courier_.command_secret().empty()) return ErrorCode::leader_not_available;
  if (has_only_proven_outcomes(batch, agent, courier_.command_secret(), scratch_)) return ErrorCode::none;
  if (std::uint64_t suppressed = 0; unproven_log_.pass(ports_.timer.now(), suppressed))
    LOG(warning,
        "refusing outcomes of agent {}, which cannot prove that it was offered those commands; unless {} was "
        "lost since, somebody misuses that agent's key",
        agent, fleet::sites_topic);
  return ErrorCode::invalid_record;
}

void CommandCarrier::take(const Tail::Record& record) {
  if (record.topic == register_) {
    const std::string_view key = as_text(record.view.key.value_or(Bytes{}));
    if (key == register_mark) register_marked_ = record.view.value.has_value();
    if (auto assignment = read_assignment(key, as_text(record.view.value.value_or(Bytes{}))))
      core_.logged(std::move(*assignment));
  } else if (record.topic == outcomes_.topic) {
    if (const auto outcome = read_logged_outcome(record)) core_.logged(*outcome);
  } else if (record.topic == handovers_.topic) {
    if (record.batch.has(record::attribute::log_append_time)) core_.log_time(ports_.timer.now(), record.time);
    if (const auto handover = read_handover(as_text(record.view.value.value_or(Bytes{})))) core_.logged(*handover);
  } else if (auto command = read_command(record)) {
    core_.logged(ports_.wall(), std::move(*command));
  }
}

void CommandCarrier::tick() {
  due_ = false;
  if (const auto* declared = known_declarations(); declared && declarations_ != *declared) review_declarations();
  const auto is_followed = [this](const std::string& topic) { return tail_.follows(topic); };
  if (awaits_bookmarks_ ? known_declarations() != nullptr : !std::ranges::all_of(followed_, is_followed)) read_again();
  if (!courier_.command_secret().empty()) core_.prove_with(courier_.command_secret());
  note_ends();
  for (const std::string& topic : followed_) tail_.hold(topic, must_hold(topic));
  tail_.tick();
  core_.offer(ports_.timer.now(), ports_.wall(), [this](const std::string& agent, const uplink::CommandOffer& offer) {
    return ports_.uplink.connected() && ports_.uplink.answer(uplink::ack_topic(agent), uplink::encode(offer));
  });
  if (followed_.empty()) return;
  if (ports_.timer.now() >= handovers_.from) write_handovers();
  if (ports_.timer.now() >= outcomes_.from) write_outcomes();
  if (ports_.timer.now() >= bookmarks_at_) write_bookmarks();
}

// Writes need no deadline of their own: the end of a write or of a fetch brings a tick at least twice a second.
Instant CommandCarrier::deadline() const {
  const Instant now = ports_.timer.now();
  const auto* const declared = known_declarations();
  if (due_ || (declared && declarations_ != *declared)) return now;
  return std::min(tail_.deadline(), core_.deadline(now, ports_.wall()));
}

void CommandCarrier::write_bookmarks() {
  const Instant now = ports_.timer.now();
  bookmarks_at_ = now + bookmarks_pause;
  if (!tail_.read_until(handovers_.topic) || !tail_.read_until(outcomes_.topic)) return;
  for (auto& [topic, bookmarker] : bookmarkers_) {
    const auto until = tail_.read_until(topic);
    if (!until) continue;
    const fleet::Bookmark places{tail_.place(topic), tail_.place(handovers_.topic), tail_.place(outcomes_.topic)};
    if (const auto next = bookmarker.step(now, {places, *until, core_.log().first_open(topic)}))
      courier_.write_bookmark(topic, *next);
  }
}

void CommandCarrier::write_handovers() {
  record::BatchBuilder batch;
  for (const Handover& handover : core_.take_handovers(handovers_at_once))
    batch.append(ports_.wall().value(), as_bytes(handover_key(handover, ports_.wall())),
                 as_bytes(handover_json(handover)));
  write(handovers_, batch);
}

void CommandCarrier::write_outcomes() {
  record::BatchBuilder batch;
  for (const ServerOutcome& one : core_.take_outcomes(ports_.timer.now(), ports_.wall(), outcomes_at_once)) {
    const record::HeaderView header{one.correlation.name, as_bytes(one.correlation.value)};
    batch.append(ports_.wall().value(), as_bytes(one.key), as_bytes(fleet::outcome_json(one.outcome)),
                 std::span(&header, header.key.empty() ? 0U : 1U));
  }
  write(outcomes_, batch);
}

void CommandCarrier::write(Writing& to, const record::BatchBuilder& batch) {
  if (batch.empty()) return;
  to.from = never;
  ports_.client.produce({to.topic, PartitionIndex{0}}, 0, std::make_shared<const Buffer>(batch.finish({}, compressor_)),
                        ports_.timer.now() + command_write_timeout, [this, &to](const client::ProduceResult& result) {
                          to.denied = is_denied(result.error);
                          to.from =
                              result.error == ErrorCode::none ? Instant{} : ports_.timer.now() + command_write_pause;
                          due_ = true;
                          events_.changed();
                        });
}

std::string CommandCarrier::problem() const {
  if (!fault_.empty() || followed_.empty()) return fault_;
  for (const std::string& topic : followed_)
    if (tail_.is_denied(topic)) return denial_text("read", topic);
  for (const Writing* writing : {&handovers_, &outcomes_})
    if (writing->denied) return denial_text("write", writing->topic);
  if (tail_.read_until(register_) && !register_marked_)
    return "commands reach no site, because the record of the agents' sites is lost: see `edgelog site rebuild "
           "--dry-run`";
  return "";
}

}  // namespace edgelog::gateway
