#include "edge-agent/core/agent.h"

#include <algorithm>

#include "common/uplink/names.h"
#include "edge-agent/core/bounds.h"
#include "edge-agent/core/copies.h"
#include "edge-agent/core/dating.h"
#include "edge-agent/core/flow.h"
#include "edge-agent/core/gaps.h"
#include "edge-agent/core/idle_streams.h"
#include "edge-agent/core/large_batches.h"
#include "edge-agent/core/opening.h"
#include "edge-agent/core/pace.h"
#include "edge-agent/core/recovery.h"
#include "edge-agent/core/refill.h"
#include "edge-agent/core/room.h"
#include "edge-agent/core/state.h"
#include "edge-agent/core/taking.h"
#include "edge-agent/core/transport.h"

namespace edgelog::agent {

struct Agent::Parts {
  Parts(const Config& config, std::uint64_t seed) : state(config, seed) {}
  State state;

  // Everything that may go, in the order of priorities, and then what needs a transaction.
  void go_on(Moment moment, Effects& out) {
    review_time(state, moment);
    for (const StreamId id : state.by_priority) {
      Stream& stream = state.stream(id);
      enforce_age(state, moment, stream);
      drop_forbidden_copies(state, stream);
      pump(state, moment, stream, out);
    }
    commit_round(state, moment.now, out);
  }

  // After a message, which alone lets nothing go.
  void commit_if_due(Moment moment, Effects& out) {
    if (seals_join_commit(state, moment.now)) return go_on(moment, out);
    commit_round(state, moment.now, out);
  }
};

Agent::Agent(const Config& config, Persisted persisted, std::uint64_t seed, Moment moment, bool log_lost)
    : parts_(std::make_unique<Parts>(config, seed)) {
  open(parts_->state, moment, std::move(persisted), log_lost);
}

Agent::~Agent() = default;

std::optional<StreamId> Agent::stream(std::string_view topic) {
  State& state = parts_->state;
  const auto found = state.by_topic.find(topic);
  if (found != state.by_topic.end()) return found->second;
  Stream* made = create_stream(state, topic);
  if (made == nullptr) return std::nullopt;
  return made->row.id;
}

bool Agent::has_stream(std::string_view topic) const { return parts_->state.by_topic.contains(topic); }

Taking Agent::step(Moment moment, const Taken& in, Effects& out) {
  const Taking taking = take(parts_->state, moment, in);
  parts_->commit_if_due(moment, out);
  return taking;
}

void Agent::step(Moment moment, const DeviceSays& in, Effects& out) {
  device_says(parts_->state, moment, in);
  commit_round(parts_->state, moment.now, out);
}

void Agent::step(Moment moment, const Committed& in, Effects& out) {
  State& state = parts_->state;
  round_committed(state, moment.now, in, out);
  for (const BatchRow& row : in.refills) refill_sealed(state, moment, row);
  for (auto& [id, stream] : state.streams) {
    settled(state, *stream);
    marked(state, *stream);
  }
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const CommitFailed& in, Effects&) {
  State& state = parts_->state;
  ++state.counts.commits_failed;
  state.journal.failed(in.id, moment.now + state.config.commit_retry);
}

void Agent::step(Moment moment, const Connected& in, Effects& out) {
  State& state = parts_->state;
  state.payload_bytes_max = in.payload_bytes_max;
  state.connected = true;
  state.connected_at = moment.now;
  state.listed = state.heard_of_deletions = false;
  forget_publishes(state);
  for (auto& [id, stream] : state.streams) {
    stream->known = false;  // rule 4
    stream->window.resend_all();
    recovery_reconnected(*stream);
  }
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const Disconnected&, Effects& out) {
  State& state = parts_->state;
  state.connected = state.listed = false;
  forget_publishes(state);
  parts_->go_on(moment, out);
}

void Agent::step(Moment, const Crowd& in, Effects&) {
  for (auto& [id, stream] : parts_->state.streams) stream->window.expect_delay(in.spread);
}

void Agent::step(Moment moment, const HandedOver& in, Effects& out) {
  State& state = parts_->state;
  end_publish(state, moment.now, in.publish);
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const Incomplete& in, Effects& out) {
  repeat_publish(parts_->state, in.publish);
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const Usage& in, Effects& out) {
  parts_->state.usage = in;
  enforce_log(parts_->state, moment);
  release_idle_streams(parts_->state, moment);
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const uplink::TopicList& in, Effects& out) {
  State& state = parts_->state;
  gateway_told_time(state, moment, in.gateway_time);
  state.memory =
      milliseconds(std::clamp<std::int64_t>(in.producer_memory_ms, 0, 10LL * 366 * 86'400'000));  // ten years
  state.topics.clear();
  for (const uplink::TopicEntry& entry : in.topics) state.topics[entry.name] = entry;
  state.listed = state.connected;
  state.heard_of_deletions = true;
  state.list_unheeded = false;
  for (auto& [id, stream] : state.streams) {
    state.list_unheeded = state.list_unheeded || !stream->in_state(Flowing{});
    stream->erasure_told = stream->erasure_coming;
    on_listed(state, *stream);
  }
  age_copies(state, moment, in);
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const uplink::Answers& in, Effects& out) {
  State& state = parts_->state;
  gateway_told_time(state, moment, in.gateway_time);
  for (const uplink::BatchAnswer& answer : in.batches) on_batch_answer(state, moment, answer);
  for (const uplink::LookAnswer& answer : in.looks) on_look_answer(state, moment, answer);
  age_copies(state, moment, in);
  parts_->go_on(moment, out);
}

// Batches that are due are sealed first, so that they share the commit with their events.
void Agent::step(Moment moment, const Hurry&, Effects& out) {
  if (is_gathering()) parts_->state.pace.sender_awaits_next = true;
  parts_->state.urgent = parts_->state.urgent || is_gathering() || parts_->state.journal.lingering().ops > 0;
  parts_->go_on(moment, out);
}

void Agent::step(Moment moment, const Tick&, Effects& out) { parts_->go_on(moment, out); }

void Agent::step(Moment moment, const Input& input, Effects& out) {
  std::visit([&](const auto& in) { step(moment, in, out); }, input);
}

bool Agent::lacks_room(const Taken& message) const {
  const auto decide = message.events.size() > 1 ? room_for_group : room_for;
  return exceeds_limit(parts_->state, message) || (!is_busy() && decide(parts_->state, message) != Outcome::taken);
}

Outcome Agent::begin_group(const Taken& all) {
  const Outcome room = room_for_group(parts_->state, all);
  if (room != Outcome::blocked) parts_->state.group = room;
  return room;
}

void Agent::end_group(Moment moment, const std::optional<Receipt>& receipt, Effects& out) {
  State& state = parts_->state;
  if (receipt) state.receipts.add(*receipt);
  state.group.reset();
  parts_->commit_if_due(moment, out);
}

std::optional<std::uint32_t> Agent::find_receipt(std::uint64_t key) const { return parts_->state.receipts.find(key); }

bool Agent::knows_identity(std::string_view input, std::uint64_t identity) const {
  const auto found = parts_->state.identities.find(input);
  return found != parts_->state.identities.end() && found->second.find(identity).has_value();
}

void Agent::expedite(StreamId id) { agent::expedite(parts_->state, parts_->state.stream(id)); }

void Agent::end_linger(StreamId id) {
  Stream& stream = parts_->state.stream(id);
  stream.lingers_from = stream.row.next;
}

void Agent::await_commit(Instant now) {
  Instant& until = parts_->state.pace.awaited_until;
  if (is_gathering()) until = std::min(until, now + awaited_commit_within);
}

void Agent::hold_commits(bool hold) { parts_->state.pace.held = hold; }

void Agent::topic_erased(std::string_view topic, WallMillis at) {
  State& state = parts_->state;
  if (const auto id = state.by_topic.find(topic); id != state.by_topic.end())
    state.stream(id->second).erasure_coming = at;
}

void Agent::topics_deleted(const std::map<std::string, WallMillis>& deletions) {
  for (auto& [id, stream] : parts_->state.streams) {
    const auto found = deletions.find(stream->row.topic);
    stream->copies.deleted_at = found == deletions.end() ? WallMillis{-1} : found->second;
    if (awaits_deletions(parts_->state, *stream)) std::get<Looking>(stream->state).due = Instant{};
  }
}

void Agent::keep_birth(BirthRow row) { parts_->state.journal.add(PutBirth{std::move(row)}); }

void Agent::keep_notes(NotesRow row) { parts_->state.journal.add(PutNotes{std::move(row)}); }

bool Agent::is_busy() const { return has_too_much_pending(parts_->state); }

bool Agent::is_disk_full() const { return agent::is_disk_full(parts_->state); }

std::int64_t Agent::log_limit() const { return agent::log_limit(parts_->state); }

void Agent::add_gap(Moment moment, Gap gap) { agent::add_gap(parts_->state, moment, std::move(gap)); }

std::optional<WallMillis> Agent::true_time(Moment moment) const {
  return parts_->state.site_clock.is_certain() ? std::optional(best_time(moment)) : std::nullopt;
}

std::vector<Acknowledgement> Agent::acknowledgements() const {
  std::vector<Acknowledgement> all;
  for (const auto& [id, stream] : parts_->state.streams)
    for (const RecentAcknowledgement& each : stream->recent_acknowledgements) all.push_back(each.what);
  return all;
}

void Agent::set_urgent_linger(std::optional<Duration> linger) { parts_->state.urgent_linger = linger; }

Rank Agent::rank(StreamId id) const {
  const auto found = parts_->state.streams.find(id);
  return found == parts_->state.streams.end() ? Rank{} : found->second->rank();  // It may have been released.
}

bool Agent::is_wanted(Moment moment, const BatchRow& row) const {
  return awaits_answer(parts_->state, moment.now, parts_->state.stream(row.stream), row);
}

Instant Agent::deadline() const {
  const State& state = parts_->state;
  Instant due = round_due(state);
  for (const auto& [id, stream] : state.streams) {
    due = std::min(due, pump_due(state, *stream));
    if (!stream->lanes.empty()) due = std::min(due, stream->next_age_check);
  }
  return due;
}

const Counts& Agent::counts() const { return parts_->state.counts; }

namespace {

// Rule 9: one of the two epochs came from a leader that was deposed, or the log has changed since the list.
bool disagrees_with_list(const State& state, const Stream& stream) {
  const auto topic = state.topics.find(stream.row.topic);
  const auto at = static_cast<std::size_t>(stream.row.partition.value());
  if (topic == state.topics.end() || at >= topic->second.partitions.size()) return false;
  const LeaderEpoch listed = topic->second.partitions[at].leader_epoch;
  return listed.value() >= 0 && listed != stream.row.leader_epoch;
}

uplink::StreamPhase phase_of(const State& state, const Stream& stream) {
  using uplink::StreamPhase;
  if (stream.lacks_topic) return StreamPhase::topic_not_listed;
  if (!stream.waits_for.empty()) return StreamPhase::refused;
  if (is_refilling(stream)) return StreamPhase::refilling;
  if (!stream.in_state(Flowing{})) return stream.in_state(Fencing{}) ? StreamPhase::fencing : StreamPhase::looking;
  return is_nearly_full(state, stream) ? StreamPhase::full : StreamPhase::flowing;
}

}  // namespace

std::vector<StreamStatus> Agent::status() const {
  std::vector<StreamStatus> all;
  for (const auto& [id, stream] : parts_->state.streams) {
    const auto flight = static_cast<std::uint32_t>(stream->window.end() - stream->window.begin());
    all.push_back({{stream->row.topic, oldest_index(*stream), stream->row.next, oldest_index(*stream), stream->bytes,
                    oldest_taken(*stream).value(), static_cast<std::int8_t>(phase_of(parts_->state, *stream))},
                   stream->waits_for,
                   flight,
                   stream->row.partition,
                   stream->row.leader_epoch,
                   stream->settings.bytes_max,
                   stream->evicted_before});
    add_refill_to_backlog(*stream, all.back().state);
  }
  return all;
}

bool Agent::needs_list() const {
  const State& state = parts_->state;
  return state.clock.is_doubted() || (state.clock.known() && !state.site_clock.is_certain()) || state.list_unheeded ||
         std::any_of(state.streams.begin(), state.streams.end(), [&](const auto& entry) {
           return disagrees_with_list(state, *entry.second) || awaits_deletions(state, *entry.second);
         });
}

bool Agent::is_gathering() const {
  const State& state = parts_->state;
  return !state.journal.empty() || state.new_bytes > 0 || state.sources.dirty();
}

void Agent::set_former_server(FormerServer former) { parts_->state.former_server = std::move(former); }

void Agent::set_streams(std::map<std::string, StreamSettings> streams) {
  State& state = parts_->state;
  state.config.streams = std::move(streams);
  for (auto& [id, stream] : state.streams) {
    const auto configured = state.config.streams.find(stream->row.topic);
    stream->settings = configured != state.config.streams.end() ? configured->second : state.config.defaults;
  }
  std::ranges::stable_sort(state.by_priority, std::greater{},
                           [&](StreamId id) { return state.stream(id).settings.priority; });
}

void Agent::set_cannot_wait(bool cannot) { parts_->state.cannot_wait = cannot; }

bool Agent::waits_for_commit() const {
  constexpr std::size_t gathered_ops_max = 10'000;  // each dropped event adds one
  const State& state = parts_->state;
  return (!state.usage.short_of_space && has_too_much_pending(state)) ||
         state.journal.gathered_ops() > gathered_ops_max;
}

bool Agent::all_durable() const { return !parts_->state.journal.under_way() && !is_gathering(); }

bool Agent::all_acknowledged() const {
  const auto& streams = parts_->state.streams;
  return all_durable() && std::all_of(streams.begin(), streams.end(), [](const auto& entry) {
           return !is_refilling(*entry.second) && std::all_of(entry.second->lanes.begin(), entry.second->lanes.end(),
                                                              [](const Lane& lane) { return lane.empty(); });
         });
}

bool Agent::is_time_confirmed() const {
  return parts_->state.site_clock.is_certain() && parts_->state.site_clock.row().confirmed;
}

WallMillis Agent::best_time(Moment moment) const { return parts_->state.site_clock.time(moment); }

}  // namespace edgelog::agent
