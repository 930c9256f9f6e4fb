#pragma once
// The agent's core: what is taken, when it is committed, sealed, published, sent again, acknowledged, fenced,
// looked for, renumbered, dropped and named as a gap. Rules 1-12 of docs/internals/delivery.md. It opens nothing,
// waits for nothing and holds no payload bytes. Belongs to the driver's thread.
//
//   Agent agent(config, persisted, seed, moment);  // the log was read
//   agent.step(moment, input, effects);            // perform effects in order, step Committed for each Commit
//   agent.deadline();                              // step Tick then
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "edge-agent/core/config.h"
#include "edge-agent/core/effects.h"
#include "edge-agent/core/inputs.h"
#include "edge-agent/core/rank.h"

namespace edgelog::agent {

// Figures since the start, for /metrics.
struct Counts {
  std::uint64_t messages_taken = 0, events_taken = 0, repeats = 0, out_of_order = 0, refused = 0, blocked = 0;
  std::uint64_t events_dropped = 0, gaps = 0, gaps_merged = 0;
  std::uint64_t streams_released = 0;
  std::uint64_t commits = 0, commits_failed = 0;
  std::uint64_t batches_sealed = 0, batches_resealed = 0, batches_published = 0, batches_sent_again = 0;
  std::uint64_t batches_acknowledged = 0, events_acknowledged = 0, events_found = 0, events_renumbered = 0;
  std::uint64_t answers_ignored = 0, fences = 0, looks = 0, checks = 0, recoveries = 0, went_back = 0, set_aside = 0;
  std::uint64_t events_refilled = 0, losses_of_log = 0;  // The latter counts gaps log_went_back.
};

// How a stream stands, for /readyz, the status page and the heartbeat. state as in uplink::StreamState.
struct StreamStatus {
  uplink::StreamState state;
  std::string waits_for;  // empty, or why nothing goes: "fence refused with 29"...
  std::uint32_t in_flight = 0;
  PartitionIndex partition{-1};
  LeaderEpoch leader_epoch{-1};  // under which the partition was checked last
  std::int64_t bytes_max = 0;    // the limit of state.bytes
  EventIndex evicted_before{0};  // No limit has dropped a later event since the start.
};

class Agent {
 public:
  // `log_lost`: the former log was corrupt and set aside; a gap says so. `seed`: from the system's randomness,
  // never the same twice: producer ids come from it.
  Agent(const Config& config, Persisted persisted, std::uint64_t seed, Moment moment, bool log_lost = false);
  ~Agent();
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  // The stream of a topic; created when it is new. Nothing: the limit of streams is reached. The id holds
  // until Counts::streams_released changes, which only a Usage does.
  std::optional<StreamId> stream(std::string_view topic);
  bool has_stream(std::string_view topic) const;

  Taking step(Moment, const Taken&, Effects&);
  void step(Moment, const DeviceSays&, Effects&);
  void step(Moment, const Committed&, Effects&);
  void step(Moment, const CommitFailed&, Effects&);
  void step(Moment, const Connected&, Effects&);
  void step(Moment, const Disconnected&, Effects&);
  void step(Moment, const Crowd&, Effects&);
  void step(Moment, const HandedOver&, Effects&);
  void step(Moment, const Incomplete&, Effects&);
  void step(Moment, const Usage&, Effects&);
  void step(Moment, const uplink::TopicList&, Effects&);
  void step(Moment, const uplink::Answers&, Effects&);
  void step(Moment, const Hurry&, Effects&);
  void step(Moment, const Tick&, Effects&);
  void step(Moment, const Input&, Effects&);

  // The messages between these two calls share a transaction and one decision about room. `all` has their events.
  // Returns what would become of them; unless that is `blocked`, the group is open.
  Outcome begin_group(const Taken& all);
  // Whether it matters to a message, or to such a group, that it is an alarm.
  bool lacks_room(const Taken& message) const;
  // `receipt`: for a group that stored something.
  void end_group(Moment, const std::optional<Receipt>& receipt, Effects&);
  // The content hash of the receipt for `key`, which may not be durable yet.
  std::optional<std::uint32_t> find_receipt(std::uint64_t key) const;
  // Whether this input has taken a message with this identity, which may not be durable yet.
  bool knows_identity(std::string_view input, std::uint64_t identity) const;
  // What the stream has taken is an alarm: on flash too it is committed and sent at once. The caller steps Tick.
  void expedite(StreamId);
  // What the stream has taken does not wait for its `linger`.
  void end_linger(StreamId);
  // A device awaits the acknowledgement of what is gathered, so on flash too its commit starts soon.
  void await_commit(Instant now);
  // While set, no commit starts, so that a message and the notes about it share one.
  void hold_commits(bool hold);
  // An operator has erased all that the topic had at that time. Call it before the list that says so.
  void topic_erased(std::string_view topic, WallMillis at);
  // Replaces the deletions that can be undone, by topic. Call it before the list that names them.
  void topics_deleted(const std::map<std::string, WallMillis>& deletions);
  // These store it with the next transaction.
  void keep_birth(BirthRow row);
  void keep_notes(NotesRow row);
  // Records a loss in front of the agent, in the next transaction. Its times are true.
  void add_gap(Moment moment, Gap gap);
  // Nothing until the time is confirmed.
  std::optional<WallMillis> true_time(Moment moment) const;
  // Every message is blocked until a commit has finished.
  bool is_busy() const;
  // The disk's free space keeps readings out, although the log is within its configured limit.
  bool is_disk_full() const;
  std::int64_t log_limit() const;

  // Replaces Config::streams. The caller sees to it that no backlog is beyond the new limits, and steps Tick.
  void set_streams(std::map<std::string, StreamSettings> streams);

  // Call it before Connected.
  void set_former_server(FormerServer former);

  // While set, a message that would be blocked is dropped instead, with a gap. Not while waits_for_commit().
  void set_cannot_wait(bool cannot);
  // Too much is not durable yet. A message that is blocked now does not show that the log is full.
  bool waits_for_commit() const;

  // An urgent event waits at most so long for the answer to its stream's previous batch. Nothing: it waits for it.
  void set_urgent_linger(std::optional<Duration> linger);
  Rank rank(StreamId) const;
  // Whether a batch that was published, and has waited for the link since, should still be sent.
  bool is_wanted(Moment, const BatchRow&) const;

  // When Tick is due; `never` if nothing is waited for.
  Instant deadline() const;

  const Counts& counts() const;
  std::vector<StreamStatus> status() const;
  // For Persisted::acknowledgements.
  std::vector<Acknowledgement> acknowledgements() const;
  // The last list of topics left a question open, so another is needed although the log may not have changed.
  bool needs_list() const;
  // Something that was taken, dropped or said is part of no transaction that was handed out.
  bool is_gathering() const;
  // Nothing is taken that is not durable, and nothing is under way to the log of the agent.
  bool all_durable() const;
  // And nothing waits for the cloud.
  bool all_acknowledged() const;
  // Two sources have agreed on the time, so a server that differs is wrong.
  bool is_time_confirmed() const;
  // The time that an event gets now. It may be a guess.
  WallMillis best_time(Moment) const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace edgelog::agent
