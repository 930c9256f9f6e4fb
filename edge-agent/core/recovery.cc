#include "edge-agent/core/recovery.h"

#include <algorithm>
#include <string>

#include "common/base/assert.h"
#include "common/uplink/names.h"
#include "edge-agent/core/delivered.h"
#include "edge-agent/core/flow.h"
#include "edge-agent/core/other_lives.h"
#include "edge-agent/core/refill.h"
#include "edge-agent/core/settle.h"
#include "edge-agent/core/transport.h"

namespace edgelog::agent {
namespace {

constexpr Duration verified_for = seconds(30);

Notice fence_notice(const Stream& stream) {
  const auto count = std::count_if(stream.fences.begin(), stream.fences.end(), [](auto& f) { return !f.answered; });
  std::string text = "stream " + stream.row.topic + ": fencing " + std::to_string(count) +
                     (count == 1 ? " producer id: " : " producer ids: ") + stream.cause.reason;
  if (stream.cause.error != 0) text += " with error " + std::to_string(stream.cause.error);
  return {text + "; what the log lacks then goes out under a new id"};
}

void send_fences(State& state, Moment moment, Stream& stream, Fencing& fencing, Effects& out) {
  // By the cloud's clock: a log that forgets ids by record timestamp must remember the fence from now on.
  const WallMillis now = state.clock.known() ? state.clock.time(moment.now) : moment.wall;
  if (fencing.sendings == 0) out.push_back(fence_notice(stream));
  for (const Fence& fence : stream.fences) {
    if (fence.answered) continue;
    ++state.counts.fences;
    out.push_back(PublishFence{stream.row.topic, stream.row.partition, fence.id, now, begin_publish(state, stream)});
  }
  ++fencing.sendings;
  fencing.due = moment.now + window::wait_after(stream.window.backoff(), fencing.sendings, state.random);
}

// A look that steps back expects no batch. It asks for one to learn the leader epoch of what stands at this offset.
std::optional<Offset> probe_of(const Stream& stream, Offset from) {
  if (const auto* checking = std::get_if<Checking>(&stream.state); checking != nullptr && checking->probe >= Offset{0})
    return checking->probe;
  const auto* looking = std::get_if<Looking>(&stream.state);
  if (looking == nullptr || !stream.row.went_back) return std::nullopt;
  const Offset probe = std::max(from, looking->probe);
  return probe > Offset{0} ? std::optional(probe) : std::nullopt;
}

uplink::LookRequest request_of(const Stream& stream, std::int64_t look_id, Offset from, bool check_only) {
  uplink::LookRequest request;
  request.look_id = look_id;
  request.partition = stream.row.partition;
  request.from = from;
  request.check_only = check_only;
  const Acknowledged& last = stream.row.acknowledged;
  const std::optional<Offset> probe = probe_of(stream, from);
  if (!last.any() && !probe) return request;
  uplink::BatchAnswer expected;
  expected.batch = {stream.row.topic, last.producer, last.producer_epoch, last.first_sequence, last.last_sequence};
  expected.partition = stream.row.partition;
  expected.offset = probe.value_or(last.offset);
  expected.leader_epoch = stream.row.leader_epoch;
  request.expected = expected;
  return request;
}

template <class Asking>
void send_look(State& state, Moment moment, Stream& stream, Asking& asking, Offset from, bool check_only,
               Effects& out) {
  ++(check_only ? state.counts.checks : state.counts.looks);
  ++asking.sendings;
  asking.due = moment.now + window::wait_after(stream.window.backoff(), asking.sendings, state.random);
  out.push_back(PublishLook{stream.row.topic, request_of(stream, asking.look_id, from, check_only),
                            begin_publish(state, stream)});
}

// A11: a request is not repeated while its last copy may still be leaving.
Instant request_due(const Stream& stream, const auto& asking) {
  return asking.sendings > 0 && !stream.leaving.empty() ? never : asking.due;
}

void begin_fencing(Stream& stream) { stream.state = Fencing{}; }

// Rule 9: a log that went back may have lost the fence of any id that was ever given up, and a copy on its way or
// another life of this log may still use it. So all that are known are fenced again, but for the one that takes.
void fence_all_known(Stream& stream) {
  stream.fences.assign(1, Fence{stream.lanes.front().row.producer});
  for (const auto& [id, stranger] : stream.producers) {
    const bool front = id == stream.lanes.front().row.producer;
    const bool takes = stream.lanes.back().is_current && id == stream.lanes.back().row.producer;
    if (!front && !takes) stream.fences.push_back({id, stranger});
  }
}

void begin_look(State& state, Stream& stream, Offset probe = Offset{-1}) {
  Looking looking;
  looking.probe = probe;
  looking.look_id = ++state.last_look_id;
  looking.from = stream.row.went_back ? look_back_from(stream.row, stream.row.look_from)
                                      : std::max(stream.row.look_from, Offset{0});
  stream.state = looking;
}

// Rule 9: a log goes back under a later leader only. Under the stored epoch or an older one, that it did is told by a
// leader that was deposed and does not know it; but when that is told for long, it is the log.
bool stale_for_long(const State& state, Moment moment, Stream& stream) {
  if (stream.stale_since == never) stream.stale_since = moment.now;
  return moment.now - stream.stale_since >= state.config.stale_epoch;
}
bool believed(const State& state, Moment moment, Stream& stream, const uplink::LookAnswer& answer) {
  const LeaderEpoch known = stream.row.leader_epoch;
  return (answer.leader_epoch > known && answer.found_epoch >= known) || stale_for_long(state, moment, stream);
}

// A topic that was created again has no later epoch. But a deposed leader cannot commit a fence, so the one that has
// taken ours speaks for the log.
bool has_taken_fences(const Stream& stream, const uplink::LookAnswer& answer) {
  return answer.leader_epoch == stream.fence_epoch &&
         std::ranges::all_of(stream.fences, [&](const Fence& fence) { return fence.offset < answer.to; });
}

// Events do not wait out the minute of stale_for_long(), since a fence settles the question.
bool needs_fence_as_proof(const Stream& stream) {
  const auto* checking = std::get_if<Checking>(&stream.state);
  return checking != nullptr && checking->batch_is_missed && oldest_index(stream) < stream.row.next;
}

// The log's end as it was told holds under the leader epoch that it was told under: under another one the log may
// have gone back to below it, and only what still stands there bounds where something of ours may lie.
// False: nothing is looked for from too far on.
bool look_from_less(State& state, Stream& stream, LeaderEpoch now) {
  const Offset stands = std::max(stream.row.acknowledged.offset, Offset{0});
  if (now == stream.row.leader_epoch || stream.row.look_from <= stands) return false;
  stream.row.look_from = stands;
  put_stream(state, stream);
  return true;
}

// What was answered while an older batch was not lies behind the acknowledged one: under another leader epoch nobody
// knows whether it still stands. It is sent again, as after a restart, and the log stores it or knows it.
void forget_answers(Stream& stream) {
  const std::uint64_t begin = stream.window.begin(), end = stream.window.end();
  bool any = false;
  for (std::uint64_t number = begin; number != end; ++number) any = any || stream.window.is_answered(number);
  if (!any) return;
  stream.window.restart(begin);
  while (stream.window.end() != end) stream.window.admit();
  note_repeat(stream);
}

// Rule 9: the acknowledged batch stands at its offset, but under a later epoch than its answer named. Either the
// gateway had not heard of an election, or the log went back and a copy has landed there, behind a hole.
bool may_be_late_copy(const Stream& stream, const uplink::LookAnswer& answer) {
  return answer.expectation == static_cast<std::int8_t>(uplink::Expectation::found) &&
         answer.found_epoch > stream.row.leader_epoch && answer.found_epoch != stream.vouched_epoch;
}

// It reads from the last batch of a span. The span before that one is only probed, since it may be months older.
void step_back(State& state, Stream& stream, Offset from, bool is_last_step) {
  const Checking before = std::get<Checking>(stream.state);
  stream.state = Checking{.look_id = ++state.last_look_id,
                          .from = from,
                          .reads_all = true,
                          .told = before.told,
                          .written_under = before.written_under,
                          .probe = is_last_step ? from : look_back_from(stream.row, from + -1)};
}

// The log is unchanged up to a batch that was written under the stored epoch. It must show all that was delivered
// behind that batch. This takes no fence, because an ordinary election can raise the question.
void stepped_back(State& state, Moment moment, Stream& stream, const uplink::LookAnswer& answer) {
  const Checking checking = std::get<Checking>(stream.state);
  if (answer.leader_epoch < checking.told && !stale_for_long(state, moment, stream)) return;
  stream.stale_since = never;
  const bool is_unchanged = answer.found_epoch <= stream.row.leader_epoch;
  if (finds_all_above(stream.row, answer, is_unchanged ? checking.probe : Offset{-1})) {
    stream.vouched_epoch = checking.written_under;
    begin_check(state, stream, checking.told);
  } else if (answer.from > answer.log_start && finds_all_above(stream.row, answer, answer.from)) {
    step_back(state, stream, checking.probe, is_unchanged);
  } else {
    went_back(state, stream, answer.leader_epoch);
  }
}

void doubt_batch(State& state, Stream& stream, const uplink::LookAnswer& answer) {
  stream.state =
      Checking{.told = std::max(answer.leader_epoch, answer.found_epoch), .written_under = answer.found_epoch};
  step_back(state, stream, look_back_from(stream.row, stream.row.acknowledged.offset), false);
}

// The check has found another epoch, so it must also read the partition for traces of another life.
bool lacks_reading(const State& state, const Stream& stream, const uplink::LookAnswer& answer) {
  return !std::get<Checking>(stream.state).reads_all && answer.leader_epoch != stream.row.leader_epoch &&
         has_unchecked_backlog(state, stream);
}

void checked(State& state, Moment moment, Stream& stream, const uplink::LookAnswer& answer) {
  const Checking checking = std::get<Checking>(stream.state);
  const bool replaced = answer.expectation == static_cast<std::int8_t>(uplink::Expectation::replaced);
  std::get<Checking>(stream.state).batch_is_missed = replaced && answer.leader_epoch >= checking.told;
  if (replaced && !believed(state, moment, stream, answer)) return;
  // A leader that was deposed cannot know what another life wrote under its successor.
  if (checking.reads_all && answer.leader_epoch < checking.told && !stale_for_long(state, moment, stream)) return;
  stream.verified_until = moment.now + verified_for;
  stream.stale_since = never;
  if (replaced) return went_back(state, stream, answer.leader_epoch);
  if (may_be_late_copy(stream, answer)) return doubt_batch(state, stream, answer);
  if (lacks_reading(state, stream, answer)) return begin_check(state, stream, answer.leader_epoch);
  if (look_from_less(state, stream, answer.leader_epoch) && checking.reads_all)
    return begin_check(state, stream, answer.leader_epoch);
  if (answer.leader_epoch != stream.row.leader_epoch) {
    check_backlog_origin(state, stream, answer);
    forget_answers(stream);
  }
  // The new leader's answers were ignored until now. Waiting for the timeout would add 5 s to every election.
  if (answer.leader_epoch > stream.row.leader_epoch) stream.window.resend_all();
  stream.row.leader_epoch = answer.leader_epoch;
  stream.row.repeat_unchecked = false;
  put_stream(state, stream);
  stream.state = Flowing{};
  // A quiet site gets its next list only with its pulse. Until then its looks would begin below the list's end, which
  // after a move is in the former log. So the list that raised the question counts now, as if it had come again.
  const uplink::TopicPartition* there = told(state, stream);
  if (there != nullptr && there->leader_epoch == answer.leader_epoch && there->end > stream.row.acknowledged.offset)
    on_listed(state, stream);
}

bool has_fence(const uplink::LookAnswer& answer, ProducerId id) {
  return std::any_of(answer.sightings.begin(), answer.sightings.end(),
                     [&](const uplink::Sighting& s) { return s.is_fence && s.producer_id == id; });
}

// Ids of the agent that its log does not know, and fences of ours that are no longer there: to be fenced (again).
bool fence_more(State& state, Stream& stream, const uplink::LookAnswer& answer) {
  bool more = false;
  for (Fence& fence : stream.fences) {
    if (fence.offset < std::max(answer.from, answer.log_start) || has_fence(answer, fence.id)) continue;
    fence.answered = false;  // the log went back between the fence and the look
    more = true;
  }
  for (const uplink::Sighting& sighting : answer.sightings) {
    const ProducerId id = sighting.producer_id;
    // A known id that carries this lane's events without a fence behind them has lost its fence.
    const bool carries_ours = !sighting.is_fence && sighting.origin == stream.lanes.front().row.origin;
    if ((stream.producers.contains(id) && !carries_ours) || !uplink::belongs_to(id, state.config.agent)) continue;
    const bool listed =
        std::any_of(stream.fences.begin(), stream.fences.end(), [&](const Fence& fence) { return fence.id == id; });
    if (listed || has_fence(answer, id)) continue;
    if (stream.fences.size() >= state.config.fences_max) break;
    stream.fences.push_back({id, true});
    more = true;
  }
  return more;
}

void looked(State& state, Moment moment, Stream& stream, const uplink::LookAnswer& answer) {
  // A leader that was deposed and does not know it may answer for the log as it was before the fence.
  if (answer.leader_epoch < stream.fence_epoch && !stale_for_long(state, moment, stream)) return;
  const bool replaced =
      !stream.row.went_back && answer.expectation == static_cast<std::int8_t>(uplink::Expectation::replaced);
  if (replaced && !has_taken_fences(stream, answer) && !believed(state, moment, stream, answer)) return;
  stream.stale_since = never;
  if (replaced) return went_back(state, stream, answer.leader_epoch);
  if (stream.row.went_back) {
    note_epoch_of_loss(state, stream, answer.leader_epoch);
    const bool covered = covers_the_loss(stream.row, answer) && answer.from <= answer.to;
    stream.row.look_from = covered ? answer.from : std::max(Offset{0}, std::min(answer.from, answer.to) + -1);
    if (!covered) return begin_look(state, stream);
  } else if (may_be_late_copy(stream, answer)) {
    must_resolve(state, stream.lanes.front(), stream.cause.reason);  // The recovery starts over after the check.
    return doubt_batch(state, stream, answer);
  } else if (look_from_less(state, stream, answer.leader_epoch)) {
    stream.row.leader_epoch = answer.leader_epoch;
    return begin_look(state, stream);
  }
  if (answer.to < answer.from) {  // the log ends before what it once told as its end
    stream.row.look_from = Offset{0};
    put_stream(state, stream);
    return begin_look(state, stream);
  }
  if (fence_more(state, stream, answer)) return begin_fencing(stream);
  if (const auto cut = stream.row.went_back ? cut_span(stream.row, answer) : std::nullopt) {
    if (std::get<Looking>(stream.state).probe < Offset{0}) return begin_look(state, stream, cut->found_at);
    if (answer.found_epoch > stream.row.intact_epoch) expect_at_new_offsets(stream.row, cut->first);
  }
  if (postpones_refill(state, stream)) return;
  if (!begin_refill(state, moment, stream, answer)) settle(state, moment, stream, answer);
}

// The offset that an empty server gave may lie below the start of the restored log, as if retention had removed it.
uplink::LookAnswer without_false_expiry(const Stream& stream, uplink::LookAnswer answer) {
  const bool gone = answer.expectation == static_cast<std::int8_t>(uplink::Expectation::gone);
  if (!gone || !ends_replacement(stream.row, answer.leader_epoch)) return answer;
  answer.expectation = static_cast<std::int8_t>(uplink::Expectation::replaced);
  answer.found_epoch = answer.leader_epoch;
  return answer;
}

}  // namespace

// The second in a row without a success between them waits, and each one after it longer: a log that refuses whatever
// comes is not filled with fences.
void begin_recovery(State& state, Moment moment, Stream& stream, Cause cause) {
  ASSERT(stream.in_state(Flowing{}) && !stream.lanes.empty());  // A6
  ++state.counts.recoveries;
  stream.cause = cause;
  stream.fences.assign(1, Fence{stream.lanes.front().row.producer});
  if (!stream.row.acknowledged.any()) fence_all_known(stream);  // before the first one, or the log went back
  stream.fence_epoch = LeaderEpoch{-1};
  begin_fencing(stream);
  if (stream.fruitless > 0)
    std::get<Fencing>(stream.state).due =
        moment.now + window::wait_after(state.config.resend, stream.fruitless, state.random);
}

void begin_check(State& state, Stream& stream, LeaderEpoch told) {
  const bool reads_all = has_unchecked_backlog(state, stream);
  ASSERT(stream.row.acknowledged.any() || reads_all);  // A6
  stream.state = Checking{++state.last_look_id, stream.row.look_from, reads_all, told};
}

void begin_check_of_batch(State& state, Stream& stream) {
  begin_check(state, stream, stream.row.leader_epoch);
  std::get<Checking>(stream.state).reads_all = false;
}

void pump_recovery(State& state, Moment moment, Stream& stream, Effects& out) {
  if (stream.in_state(Refilling{})) pump_refill(state, moment, stream, out);
  if (needs_fence_as_proof(stream)) {
    stream.state = Flowing{};
    stream.stale_since = never;
    retire_lanes(state, stream);
    begin_recovery(state, moment, stream, {"the log lacks the last acknowledged batch"});
  }
  if (auto* fencing = std::get_if<Fencing>(&stream.state)) {
    if (request_due(stream, *fencing) <= moment.now) send_fences(state, moment, stream, *fencing, out);
    stream.waits_for = fencing->refused_with == 0 ? "" : "fence refused with " + std::to_string(fencing->refused_with);
  } else if (auto* looking = std::get_if<Looking>(&stream.state)) {
    if (request_due(stream, *looking) <= moment.now)
      send_look(state, moment, stream, *looking, looking->from, false, out);
  } else if (auto* checking = std::get_if<Checking>(&stream.state)) {
    if (request_due(stream, *checking) <= moment.now)
      send_look(state, moment, stream, *checking, checking->from, !checking->reads_all, out);
  }
}

Instant recovery_due(const Stream& stream) {
  if (needs_fence_as_proof(stream)) return Instant{};
  if (const auto* fencing = std::get_if<Fencing>(&stream.state)) return request_due(stream, *fencing);
  if (const auto* looking = std::get_if<Looking>(&stream.state)) return request_due(stream, *looking);
  if (const auto* checking = std::get_if<Checking>(&stream.state)) return request_due(stream, *checking);
  const auto* refilling = std::get_if<Refilling>(&stream.state);
  return refilling != nullptr && refilling->batch ? request_due(stream, *refilling) : never;
}

void recovery_request_left(const State& state, Instant now, Stream& stream) {
  const auto postpone = [earliest = now + Duration{state.config.resend.first.value() / 4 * 3}](auto* asking) {
    if (asking != nullptr && asking->sendings > 0) asking->due = std::max(asking->due, earliest);
  };
  postpone(std::get_if<Fencing>(&stream.state));
  postpone(std::get_if<Looking>(&stream.state));
  postpone(std::get_if<Checking>(&stream.state));
  postpone(std::get_if<Refilling>(&stream.state));
}

void recovery_reconnected(Stream& stream) {
  if (auto* fencing = std::get_if<Fencing>(&stream.state)) fencing->due = Instant{};
  if (auto* looking = std::get_if<Looking>(&stream.state)) looking->due = Instant{};
  if (auto* checking = std::get_if<Checking>(&stream.state)) checking->due = Instant{};
  if (auto* refilling = std::get_if<Refilling>(&stream.state)) refilling->due = Instant{};
}

void on_fence_answer(State& state, Moment moment, Stream& stream, const uplink::BatchAnswer& answer) {
  auto* fencing = std::get_if<Fencing>(&stream.state);
  const auto fence = std::find_if(stream.fences.begin(), stream.fences.end(), [&](const Fence& f) {
    return !f.answered && f.id == answer.batch.producer_id && answer.batch.first == Sequence{0} &&
           answer.batch.last == Sequence{0};
  });
  if (fencing == nullptr || fence == stream.fences.end()) return void(++state.counts.answers_ignored);
  if (answer.error != 0) {
    if (may_pass(answer.error)) return;
    if (fencing->refused_since == never) fencing->refused_since = moment.now;
    if (moment.now - fencing->refused_since >= state.config.lasting) fencing->refused_with = answer.error;
    return;
  }
  if (answer.offset.value() < 0 || answer.leader_epoch.value() < 0)  // it says not where: nobody knows that it stands
    return void(++state.counts.answers_ignored);
  fence->answered = true;
  fence->offset = answer.offset;
  stream.fence_epoch = std::max(stream.fence_epoch, answer.leader_epoch);
  const bool all = std::all_of(stream.fences.begin(), stream.fences.end(), [](const Fence& f) { return f.answered; });
  if (all) begin_look(state, stream);  // rule 7: the end is asked for after the answer
}

void on_look_answer(State& state, Moment moment, const uplink::LookAnswer& answer) {
  const auto id = state.by_topic.find(answer.topic);
  if (id == state.by_topic.end()) return void(++state.counts.answers_ignored);
  Stream& stream = state.stream(id->second);
  if (answer.error == 0 && answer.partition == stream.row.partition) note_sightings(state, stream, answer);
  const auto* looking = std::get_if<Looking>(&stream.state);
  const auto* checking = std::get_if<Checking>(&stream.state);
  const std::int64_t awaited = looking != nullptr ? looking->look_id : checking != nullptr ? checking->look_id : 0;
  if (awaited == 0 || awaited != answer.look_id || answer.partition != stream.row.partition)
    return void(++state.counts.answers_ignored);
  if (answer.error != 0) return;  // asked again after a while
  const Offset from = looking != nullptr ? looking->from : checking->from;
  if (answer.from != std::max(from, Offset{0})) return void(++state.counts.answers_ignored);
  if (checking != nullptr && checking->probe >= Offset{0}) return stepped_back(state, moment, stream, answer);
  if (checking != nullptr) return checked(state, moment, stream, without_false_expiry(stream, answer));
  looked(state, moment, stream, without_false_expiry(stream, answer));
}

void settled(State& state, Stream& stream) {
  const auto* settling = std::get_if<Settling>(&stream.state);
  if (settling != nullptr && state.journal.is_durable(settling->transaction)) stream.state = Flowing{};
}

}  // namespace edgelog::agent
