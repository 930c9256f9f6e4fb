#pragma once
// A stream's queue: what was taken and is not acknowledged, in order, by lanes. A lane is what one opening of the
// log took; it goes out under one producer id at a time, and the next lane waits until it is resolved (rule 1).
// Within a lane the batches come first, oldest first, then the unsealed events; the first batches of the first
// lane are those in flight, number by number as in the window. Plain data and arithmetic; decisions are
// elsewhere (flow, sealing, recovery, bounds).
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "common/window/window.h"
#include "edge-agent/core/config.h"
#include "edge-agent/core/copy_ops.h"
#include "edge-agent/core/rank.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

struct Unsealed {
  EventIndex index;
  WallMillis timestamp;
  std::int32_t bytes = 0;  // with overhead
};

struct Batch {
  BatchRow row;
  std::int64_t marked_in = 0;  // transaction with its mark `published`
  Offset offset{-1};           // once answered
  LeaderEpoch leader_epoch{-1};
  std::uint64_t last_publish = 0;  // see Stream::leaving
  Instant sent_at{};
  Instant refused_since = never;  // answered with an error that may last
  std::uint32_t refusals = 0;     // since it is the oldest in flight
  bool beside_repeat = false;     // It, or a batch in flight with it, may have been published twice.
};

struct Lane {
  OriginRow row;
  std::deque<Batch> batches;
  std::deque<Unsealed> unsealed;
  std::vector<UndatedSpan> undated;  // ascending; no batch crosses the border of one
  std::int64_t unsealed_bytes = 0;
  Instant linger_from{};        // when the first unsealed event was taken
  bool is_current = false;      // of this opening: it takes
  EventIndex stamp_before{-1};  // events below get timestamps of now: theirs were refused
  // Why row.must_resolve is set. It is not stored, so after a restart the default stands.
  const char* resolve_cause = "an earlier run dropped events or left a recovery unfinished";
  bool empty() const { return batches.empty() && unsealed.empty(); }
};

// Why a recovery began.
struct Cause {
  const char* reason = "";
  EventIndex batch{-1};    // the batch that was refused, if one was
  std::int16_t error = 0;  // with this
};

struct Fence {
  ProducerId id{no_producer};
  bool stranger = false;
  bool answered = false;
  Offset offset{-1};
};

// States of a stream towards the cloud: README.md has the diagram.
struct Flowing {};
// Rule 9: does the last acknowledged batch still stand there, and has another life of this log written behind it?
struct Checking {
  std::int64_t look_id = 0;
  Offset from;
  bool reads_all = false;  // it asks the second question too
  LeaderEpoch told{-1};    // the epoch that raised the questions
  Instant due{};
  std::uint32_t sendings = 0;
  bool batch_is_missed = false;  // under that epoch, which is too old to be believed
  // The batch stands, but was written under `written_under`, so it may be a late copy. While `probe` is set, the
  // check looks for what was delivered before it, and asks for the leader epoch of what stands there.
  LeaderEpoch written_under{-1};
  Offset probe{-1};
};
// Rule 7, first: all of `fences` until answered with success.
struct Fencing {
  Instant due{};
  std::uint32_t sendings = 0;
  Instant refused_since = never;
  std::int16_t refused_with = 0;
};
struct Looking {
  std::int64_t look_id = 0;
  Offset from;
  Instant due{};
  std::uint32_t sendings = 0;
  Offset probe{-1};  // It asks for the leader epoch of what stands here, and not of what stands at `from`.
};
// Rule 9: copies of what the log has lost go out, one batch at a time.
struct Refilling {
  SealRefill next;
  std::optional<BatchRow> batch = {};  // once `next` is sealed
  Instant due{};
  std::uint32_t sendings = 0;
  Instant refused_since = never;
};
// The renumbering, or that the log went back, is on its way to the disk.
struct Settling {
  std::int64_t transaction = 0;
};

struct RecentAcknowledgement {
  Acknowledgement what;
  std::int64_t transaction = 0;  // that deletes its batch
};

// See copies.h.
struct CopyState {
  bool may_exist = false, has_aged = false;
  Duration contact{0};        // with the log, by which they have not aged yet
  Duration newest_age{0};     // which the newest copy is known to have reached in this run
  WallMillis erased_at{-1};   // the latest erasure for which this run has dropped them
  WallMillis deleted_at{-1};  // by the last list, a deletion of the topic that can be undone
};

// What the passes of one recovery have refilled. It holds only under `epoch`, and is not stored.
struct RefillProgress {
  LeaderEpoch epoch{-1}, listed_epoch{-1};
  EventIndex next{0};  // All copies before it were acknowledged or given up.
  std::uint32_t refused_batches = 0, postponements = 0;
};

struct Stream {
  Stream(StreamRow r, const StreamSettings& s, window::Backoff backoff, std::uint64_t seed)
      : row(std::move(r)), settings(s), urgency(urgency_of(row.topic)), window(backoff, seed), new_from(row.next) {}

  StreamRow row;
  StreamSettings settings;
  std::int32_t urgency;
  std::deque<Lane> lanes;
  window::Window window;                                      // number window.begin() + i is lanes[0].batches[i]
  std::int64_t bytes = 0;                                     // of all lanes, with overhead
  EventIndex new_from;                                        // events from here on are not yet part of a transaction
  std::vector<std::pair<EventIndex, EventIndex>> new_before;  // nor are these, which lie before a copied batch
  // When its topic was erased: by the next list, by the last one, and as far as the stream has dealt with it.
  WallMillis erasure_coming{-1}, erasure_told{-1}, erasure_heeded{-1};
  EventIndex expedited_before{-1};       // see expedite()
  EventIndex lingers_from{-1};           // see Agent::end_linger()
  bool dirty = false;                    // row differs from what was added to the journal last
  std::map<ProducerId, bool> producers;  // ids known; true: a stranger's
  std::deque<ProducerId> producers_by_age;
  // For edgelog.gaps alone: what is unsealed, and of each kind and source the last one of the current lane.
  std::deque<GapRow> gaps;
  using GapKey = std::tuple<std::string, std::string, ProducerId, SourceName, std::string>;
  std::map<GapKey, EventIndex> last_gaps;
  // Waiting gaps that only say what an empty server lacks. A restore that takes them away has lost nothing.
  std::set<EventIndex> provisional_gaps;

  std::variant<Flowing, Checking, Fencing, Looking, Refilling, Settling> state;
  std::vector<RecentAcknowledgement> recent_acknowledgements;  // oldest first; among them all that are not durable
  CopyState copies;
  RefillProgress refill;
  std::vector<Fence> fences;      // of the recovery that goes on
  LeaderEpoch fence_epoch{-1};    // under which the last of them was answered
  LeaderEpoch vouched_epoch{-1};  // The acknowledged batch was written under it, and nothing before it is missing.
  Cause cause;
  std::uint32_t fruitless = 0;    // recoveries since a batch succeeded last that left something, not refused for itself
  std::int16_t refused_with = 0;  // the last refusal since
  Instant stale_since = never;    // an older leader epoch is told since (rule 9)
  Instant verified_until{};       // a check passed lately: an answer under an older epoch is of the log before it
  Instant throttled_until{};      // the gateway has lately refused a batch because of the site's rate
  bool known = false;             // the log knows the lane's id: a batch of it succeeded since connecting (rule 4)
  bool lacks_topic = false;       // it has events, and the gateways do not list its partition
  std::string waits_for;          // nothing is sent, and why
  std::set<std::uint64_t> leaving;             // its publishes that the MQTT server has not taken yet
  EventIndex evicted_before{0};                // as in StreamStatus
  std::vector<BorrowedRange> borrowed_ranges;  // ascending
  std::int64_t reserve_bytes = 0;              // what it has taken from the disk's reserve, and not yet given back
  Instant next_age_check{};
  WallMillis first_seen{-1};  // by release_idle_streams(), before it had any event
  struct Mark {
    Instant at;
    EventIndex next;  // of the stream, then
  };
  std::deque<Mark> taken_marks;  // a few, over the last age_max

  Rank rank() const { return {settings.priority, urgency}; }
  bool in_state(auto tag) const { return std::holds_alternative<decltype(tag)>(state); }
  bool has_earlier_lanes(std::int64_t opening) const;
};

// Takes the bytes of a batch, or of one event, off or onto the stream's account.
void account(Stream& stream, std::int64_t bytes);
// Call it when a batch in flight is published again, or may have been published by an earlier run.
void note_repeat(Stream& stream);
// Contiguous indexes of unsealed events from the front of a lane, at most `bytes_max` bytes, at least one event.
struct FrontRun {
  EventIndex first, last;
  WallMillis oldest, newest;
  std::int64_t bytes = 0;
  std::size_t events = 0;
};
FrontRun front_run(const Lane& lane, std::int64_t bytes_max);
const UndatedSpan* undated_span(const Lane& lane, EventIndex index);  // null: the event's timestamp is right
// The stored timestamp of an event, with the correction that is known for it.
WallMillis corrected(const Lane& lane, EventIndex index, WallMillis stored);
Stream::GapKey key_of(const Gap& gap);
// Gaps from `first` through `last` are sealed or gone: nothing is merged into them.
void close_gaps(Stream& stream, EventIndex first, EventIndex last);
// The first event in the queue that is neither acknowledged nor dropped: `next` if there is none.
EventIndex oldest_index(const Stream& stream);
WallMillis oldest_taken(const Stream& stream);  // -1: none

}  // namespace edgelog::agent
