#pragma once
// The common part of all inputs: a delivery is parsed, mapped, judged and taken, or becomes a dead letter
// with its reason. Nothing that a device sends stops another one. Driver's thread.
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "edge-agent/agent/driver.h"
#include "edge-agent/agent/event_headers.h"
#include "edge-agent/agent/intake_topics.h"
#include "edge-agent/agent/last_events.h"
#include "edge-agent/agent/recent_messages.h"
#include "edge-agent/agent/republished.h"
#include "edge-agent/mapping/hubs/entity_advice.h"
#include "edge-agent/mapping/hubs/hub_watch.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_trial.h"
#include "edge-agent/mapping/retained_states.h"
#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

// Figures of one input, for /metrics.
struct IntakeCounts {
  Counter messages, bytes, ignored, snapshots, unknown_topics, refused, clocks_off;
  Counter mapped;  // deliveries that made an event other than a dead letter
};

struct IntakeOptions {
  std::string input;  // its name, for people
  std::string site, agent;
  std::size_t message_bytes_max = 512 << 10;
  bool dead_letters = true;
  bool awaited = false;  // whoever sends waits until it is durable: many of them are committed at once
  // SourceName::input, and what else outlives a start: the name that it had first. Empty: its present one.
  std::string identity = {};
  std::size_t recent_bytes = 0;    // see RecentMessages
  Duration heartbeat_interval{0};  // at most one heartbeat of a key is stored in this time
};

// What became of messages.
struct Tally {
  std::uint64_t stored = 0;    // events; one message may make several
  std::uint64_t repeated = 0;  // stored before
  std::uint64_t refused = 0;   // dead letters
  std::uint64_t dropped = 0;   // by a full stream
  std::uint64_t ignored = 0;   // as the mapping says

  Tally& operator+=(const Tally& more);
  bool operator==(const Tally&) const = default;
};

class Intake {
 public:
  using Parse = ParseJson;

  Intake(IntakeOptions options, Mapping mapping, Driver& driver, Parse parse);
  // Takes the rows of this input from those that the log holds.
  void restore(const InputRows& rows);

  // One delivery. blocked: nothing of it is stored; offer it again when the inlet resumes. later: likewise, unless the
  // device sends it again by itself. `retained`: a snapshot of MQTT. `whole_bytes`: as in Payload. The caller settles
  // the driver after the last of a burst.
  Outcome deliver(std::string_view topic, Bytes payload, bool retained, std::size_t whole_bytes = 0);
  Outcome deliver_payload(std::string_view topic, const Payload& payload, bool retained);
  // The same for a subscriber. A snapshot is an event if its state has changed meanwhile: see retained_states.h.
  // `queued`: it may have waited at the server for long. `earliest`: it was not published before; -1: not known.
  Outcome deliver_subscribed(std::string_view topic, const Payload& payload, Arrival arrival,
                             std::uint64_t subscriptions, bool queued = false, WallMillis earliest = WallMillis{-1});
  bool is_old_snapshot(std::string_view topic, Bytes payload, std::uint64_t subscriptions) const;
  void snapshots_ended(std::uint64_t subscriptions);
  bool follows_all_retained() const { return notes_.values().size() + 1 < retained_topics_max; }
  // The payloads of one request, in one transaction with its receipt. If the receipt is known, they count as repeated.
  // False: a stream has no room for them, and nothing is stored.
  bool deliver_request(std::string_view topic, std::span<const Payload> payloads,
                       const std::optional<Receipt>& receipt);
  // About the last delivery: what became of its messages, and why the first was refused (empty: none was).
  const Tally& tally() const { return tally_; }
  std::string_view refusal() const { return refusal_; }
  // Whether deliver() has a use for what comes on this topic: it may be an event, or tell that a bridge has started.
  bool wants(std::string_view topic);
  // Messages about the next deliveries name this line of a text input; 0: their topic.
  void set_line(std::uint64_t number) { line_ = number; }
  // Where the last delivered device with a ring listens; empty: not seen since the start.
  std::string_view confirm_topic(std::string_view device) const;

  // What is wrong with the mapping as a whole: after a minute none of its rules fitted. Empty: nothing.
  std::string trouble() const;
  Instant started() const { return started_; }
  // The topics of messages that the input has taken and for which the mapping has no rule.
  std::vector<UnmatchedTopics::Topic> unmatched() const { return unmatched_.recent(driver_.now().now); }
  // A minute has passed without a message that had a rule: what else is published at the server should be looked at.
  bool wants_topics() const;
  // A topic that was seen at the input's server, where the mapping's own filters may fit nothing.
  void seen(std::string_view topic);
  bool knows(std::string_view topic) const;
  // Topics that another input reads say nothing against this one's mapping.
  void overlook(std::function<bool(std::string_view topic)> is_anothers) { is_anothers_ = std::move(is_anothers); }

  // About once a second. Stores the events that time alone brings: a hub's death, and changes that stayed incomplete.
  void tend();
  // From a hub's `offline` until its return, also during a short restart.
  std::optional<Instant> hub_down_since() const { return hubs_.away_since(); }
  const std::string& hub_heard() const { return hubs_.last_heard(); }
  bool hub_has_spoken(std::string_view status_topic) const { return hubs_.has_spoken(status_topic); }
  const std::vector<EntityAdvice>& entity_advice() const { return advice_; }  // tend() renews it
  const Translator& translator() const { return translator_; }
  Entities& entities() { return translator_.entities(); }
  const Entities& entities() const { return translator_.entities(); }

  // See MappingTrial. The mapping changes between two deliveries.
  void begin_trial(std::shared_ptr<const Mapping> mapping, std::vector<std::string> filters);
  TrialResult trial_result() const { return trial_ ? trial_->result() : TrialResult{}; }
  void allow_loss_in_trial() { trial_->allow_loss(); }
  void end_trial(bool keep);
  // The last deliveries, without those that the mapping ignores, such as commands with a PIN.
  const RecentMessages& recent() const { return recent_; }
  std::vector<std::string> take_new_topics() { return recent_.take_new_topics(); }

  const std::shared_ptr<const Mapping>& shared_mapping() const { return translator_.shared_mapping(); }
  const Mapping& mapping() const { return translator_.mapping(); }
  const InputNotes& notes() const { return notes_; }
  const ParseJson& parser() const { return translator_.parser(); }
  Sparkplug& sparkplug() { return translator_.sparkplug(); }
  const IntakeCounts& counts() const { return counts_; }
  const IntakeOptions& options() const { return options_; }

 private:
  std::span<Translated> translate(std::string_view topic, std::span<const Payload> payloads, bool retained);
  void keep_notes(std::string entries);
  void compact_notes();
  void note_fit(std::string_view topic, const Translated& message);
  void note_overtaken();
  void note_unmatched(std::string_view topic);
  void finish(std::span<const Payload> payloads, Outcome outcome);
  std::string_view objection_to(std::span<const Translated> messages);
  Outcome begin_group(std::span<const Translated> messages);
  Outcome take_single(Translated& message);
  void take_all(std::span<Translated> messages);
  Outcome take(Translated& message);
  Outcome take_events(Translated& message);
  bool was_stored(const Mapped& message) const;
  Outcome take_refused(Translated& message);
  Outcome offer_dead_letter(Translated& message);
  Outcome offer(const Translated& message, std::span<const Content> contents);
  void learn_confirm_topic(const Mapped& message);
  void note_clock(const Mapped& message);
  std::string note_refusal(const Mapped& message);
  void complain(std::string_view text);
  // intake_hubs.cc
  void note_hubs(std::span<const Translated> messages, Bytes payload);
  void take_if_room(std::span<const EntityEvent> events, const std::function<void(std::span<Translated>)>& note);
  void take_unprompted(std::span<const EntityEvent> events, const std::function<void(std::span<Translated>)>& note);

  IntakeOptions options_;
  Translator translator_;
  Driver& driver_;
  Republished republished_;
  LastEvents last_events_{options_.heartbeat_interval};
  std::optional<MappingTrial> trial_;
  Instant trial_until_ = never;  // after its end, it still takes what was on its way
  RecentMessages recent_{options_.recent_bytes};
  SeenTopics topics_;
  std::function<bool(std::string_view)> is_anothers_ = [](std::string_view) { return false; };
  UnmatchedTopics unmatched_;
  InputNotes notes_;
  HubWatch hubs_{notes_};
  std::vector<EntityAdvice> advice_;
  Instant started_, advise_at_{};
  IntakeCounts counts_;
  log::RateLimit complaints_{5, seconds(10)};
  std::uint64_t line_ = 0;
  bool has_advised_charset_ = false;
  // Of the delivery at hand.
  std::string_view topic_;
  bool first_snapshot_ = false, is_changed_snapshot_ = false, was_queued_ = false;
  WallMillis earliest_{-1};
  Tally tally_;
  std::string refusal_;
  Captures captures_;
  Taken taken_;
  std::vector<Content> contents_;
  EventHeaders headers_;
  const char* offer_refusal_ = "";
  std::map<std::string, std::string, std::less<>> confirm_topics_;  // by device
};

// The confirmation that a device with a ring gets: {"boot":7,"through":12}.
std::string confirmation(std::string_view incarnation, std::int64_t through);

}  // namespace edgelog::agent
