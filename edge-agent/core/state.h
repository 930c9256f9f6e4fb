#pragma once
// All that the core knows, shared by its parts (taking, sealing, flow, recovery, bounds, gaps). Each part is a
// set of functions over it; Agent calls them.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/prng.h"
#include "edge-agent/core/agent.h"
#include "edge-agent/core/clock.h"
#include "edge-agent/core/journal.h"
#include "edge-agent/core/receipts.h"
#include "edge-agent/core/site_clock.h"
#include "edge-agent/core/sources.h"
#include "edge-agent/core/stream.h"

namespace edgelog::agent {

// See pace.h.
struct Pace {
  Instant began{};                                              // the latest commit
  Instant next_commit{};                                        // on flash, none starts before, unless it is urgent
  bool sender_awaits_this = false, sender_awaits_next = false;  // the commit under way, and the one being gathered
  Instant expects_event_until{};
  Instant awaited_until = never;  // a device awaits what is gathered, so its commit starts by then
  bool held = false;              // see Agent::hold_commits()
};

struct State {
  State(const Config& c, std::uint64_t seed) : config(c), random(seed) {}

  Config config;
  FormerServer former_server;
  Prng random;
  Journal journal;
  Pace pace;
  CloudClock clock;
  SiteClock site_clock;
  bool has_guesses = false;  // a span may be waiting for the time to become certain
  bool times_dirty = false;  // the next transaction must have the TimesRow
  Counts counts;
  Sources sources;
  Receipts receipts{config.receipts_max};
  // Each input has its own queue, so that a meter's many readings do not push out a door's entries.
  std::map<std::string, Receipts, std::less<>> identities;
  MetaRow meta;
  std::map<StreamId, std::unique_ptr<Stream>> streams;
  std::map<std::string, StreamId, std::less<>> by_topic;
  std::vector<StreamId> by_priority;             // the greatest first
  std::map<StreamId, std::int64_t> released_in;  // the transaction that deletes the rows of a former stream

  std::int64_t opening() const { return meta.opening; }
  Receipts& identities_of(const std::string& input) {
    return identities.try_emplace(input, config.receipts_max).first->second;
  }

  // Uplink.
  bool connected = false;
  Instant connected_at{}, log_heard_at{};
  bool listed = false;              // a list of topics came since
  bool heard_of_deletions = false;  // a list, which names deleted topics, has come since the last unforeseen loss
  bool list_unheeded = false;       // the last one came while a stream was in a check or a recovery
  std::map<std::string, uplink::TopicEntry> topics;
  Duration memory{0};         // of the log for a producer id; 0: not told
  std::uint32_t leaving = 0;  // publishes that the MQTT server has not taken yet
  std::uint64_t last_publish = 0;
  std::uint64_t large_publish = 0;             // the large batch among them; 0: there is none
  std::optional<Duration> urgent_linger;       // see Agent::set_urgent_linger()
  std::int32_t payload_bytes_max = INT32_MAX;  // of the latest MQTT server
  // Each opening begins anywhere: an answer to another life's question must not pass for one to ours.
  std::int64_t last_look_id = 0;

  // Taken and not yet part of a transaction.
  std::int64_t new_bytes = 0;
  std::int64_t under_way_bytes = 0;
  Instant new_since = never;
  Usage usage;                      // as told last
  std::int64_t log_dropped_in = 0;  // the transaction with what the log's bound dropped last
  bool cannot_wait = false;         // see Agent::set_cannot_wait()
  bool urgent = false;              // a decision waits for its transaction: no linger
  std::optional<Outcome> group;     // between begin_group() and end_group(): what becomes of its messages
  std::uint32_t awaited = 0;        // messages whose senders wait until they are durable
  std::vector<Assigned> assigned;   // of the last Taken

  Stream& stream(StreamId id) { return *streams.at(id); }
};

// A new id of this agent, unlike any that the stream knows.
ProducerId new_producer_id(State&, const Stream&);
Stream* create_stream(State&, std::string_view topic);
Stream& gaps_stream(State&);
// The lane of the current opening; made, with its id, when it is first needed (rule 1).
Lane& current_lane(State&, Stream&);
void put_stream(State&, Stream&);
void put_origin(State&, const Lane&);
void learn_producer(State&, Stream&, ProducerId, bool stranger);
// Ages by the cloud's clock were too young: what may stand in the log is looked for before it is sent again (rule 8).
void clock_was_set_back(State&);
// The lane holds events that an earlier opening took, so another life of this log may hold them too.
bool of_earlier_opening(const State&, const Lane&);
// The lane goes through rule 7 before anything of it is sent again. The agent logs `cause` with the fence.
void must_resolve(State&, Lane&, const char* cause);
// Lanes at the front that are empty and resolved go.
void retire_lanes(State&, Stream&);

}  // namespace edgelog::agent
