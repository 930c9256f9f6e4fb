#include "edge-agent/agent/intake.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "common/uplink/late_numbers.h"
#include "common/uplink/names.h"
#include "edge-agent/mapping/dead_letter.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t confirm_topics_max = 100'000;
constexpr std::size_t dead_letter_topic_max = 1024;
constexpr std::size_t event_headers_bytes_max = 160;
constexpr Duration trial_afterglow = seconds(5);

bool must_wait(Outcome outcome) { return outcome == Outcome::blocked || outcome == Outcome::later; }

// A message that goes to another topic or key is no repeat, even if it has the same identifying fields.
std::optional<std::uint64_t> identity_key(const Mapped& message) {
  if (!message.identity || message.count == 0) return std::nullopt;
  const MappedEvent& event = message.events.front();
  return *message.identity ^ fnv1a(fmt::format("{} {}", event.stream, event.key));
}

}  // namespace

Tally& Tally::operator+=(const Tally& more) {
  stored += more.stored;
  repeated += more.repeated;
  refused += more.refused;
  dropped += more.dropped;
  ignored += more.ignored;
  return *this;
}

Intake::Intake(IntakeOptions options, Mapping mapping, Driver& driver, Parse parse)
    : options_(std::move(options)),
      translator_(std::move(mapping), options_.site, options_.message_bytes_max, std::move(parse)),
      driver_(driver),
      republished_(translator_.mapping().republished),
      started_(driver.now().now) {
  if (options_.identity.empty()) options_.identity = options_.input;
  taken_.source.input = options_.identity;
  taken_.awaited = options_.awaited;
}

void Intake::restore(const InputRows& rows) {
  for (const BirthRow& row : rows.births)
    if (row.input == options_.identity) translator_.sparkplug().births().restore(row);
  for (const NotesRow& row : rows.notes)
    if (row.input == options_.identity) notes_.apply(row.entries);
  translator_.device_classes().restore(notes_);
  translator_.device_models().restore(notes_);
  entities().restore(notes_);
}

void Intake::keep_notes(std::string entries) {
  if (entries.empty()) return;
  notes_.apply(entries);
  driver_.keep_notes({options_.identity, std::move(entries)});
  compact_notes();
}

void Intake::compact_notes() {
  if (auto entries = notes_.take_compacted()) driver_.keep_notes({options_.identity, std::move(*entries), true});
}

// Topics that make no events get no note: a digest would give a PIN away.
Outcome Intake::deliver_subscribed(std::string_view topic, const Payload& payload, Arrival arrival,
                                   std::uint64_t subscriptions, bool queued, WallMillis earliest) {
  RetainedVerdict verdict = judge_arrival(notes_, topic, payload.bytes, arrival, subscriptions);
  const bool snapshot = arrival == Arrival::snapshot;
  if ((snapshot || !verdict.entry.empty()) && !translator_.may_make_events(topic)) verdict = {snapshot, {}};
  taken_.notes = verdict.entry;
  first_snapshot_ = verdict.first && !mapping().snapshots;
  is_changed_snapshot_ = snapshot && !verdict.old;
  earliest_ = earliest;
  was_queued_ = queued && !snapshot;
  const Outcome outcome = deliver(topic, payload.bytes, verdict.old, payload.whole_bytes);
  is_changed_snapshot_ = was_queued_ = false;
  const bool stored_with_events = std::exchange(taken_.notes, {}) != verdict.entry;
  if (stored_with_events) {
    notes_.apply(verdict.entry);
    compact_notes();
  } else if (!must_wait(outcome) && outcome != Outcome::dropped) {
    keep_notes(std::move(verdict.entry));
  }
  return outcome;
}

bool Intake::is_old_snapshot(std::string_view topic, Bytes payload, std::uint64_t subscriptions) const {
  return judge_arrival(notes_, topic, payload, Arrival::snapshot, subscriptions).old;
}

void Intake::snapshots_ended(std::uint64_t subscriptions) {
  std::string entry = snapshots_complete(notes_, subscriptions);
  if (entry.empty()) return;
  keep_notes(std::move(entry));
  driver_.hurry();
}

Outcome Intake::deliver(std::string_view topic, Bytes payload, bool retained, std::size_t whole_bytes) {
  return deliver_payload(topic, {payload, whole_bytes}, retained);
}

Outcome Intake::deliver_payload(std::string_view topic, const Payload& payload, bool retained) {
  if (topic == mapping().republished.topic) republished_.watch(as_text(payload.bytes), retained, driver_.now());
  const Payload payloads[] = {payload};
  const std::span<Translated> messages = translate(topic, payloads, retained);
  const bool list = messages.size() > 1 || !messages.front().element.empty();
  const Outcome outcome = list ? begin_group(messages) : take_single(messages.front());
  if (outcome != Outcome::blocked) {
    if (list) take_all(messages);
    note_hubs(messages, payload.bytes);
    if (list) driver_.end_group(std::nullopt);
  }
  finish(payloads, outcome);
  return outcome;
}

bool Intake::deliver_request(std::string_view topic, std::span<const Payload> payloads,
                             const std::optional<Receipt>& receipt) {
  const std::span<Translated> messages = translate(topic, payloads, false);
  const bool known = receipt && driver_.core().find_receipt(receipt->key);
  const Outcome room = known ? Outcome::repeat : begin_group(messages);
  if (known) {
    for (const Translated& message : messages) {
      tally_.repeated += message.count;
      if (message.verdict == Mapped::Verdict::refused) note_refusal(message);
    }
  } else if (room != Outcome::blocked) {
    if (room == Outcome::taken) take_all(messages);
    if (room == Outcome::taken) keep_notes(entities().commit());
    driver_.end_group(tally_.stored > 0 ? receipt : std::nullopt);
  }
  finish(payloads, room);
  return known || room == Outcome::taken;
}

std::span<Translated> Intake::translate(std::string_view topic, std::span<const Payload> payloads, bool retained) {
  topic_ = topic.size() <= dead_letter_topic_max ? topic : std::string_view{};
  tally_ = {};
  refusal_.clear();
  const Moment now = driver_.now();
  if (now.now >= trial_until_) trial_.reset();
  const WallMillis time = driver_.core().best_time(now);
  const bool is_first = std::exchange(first_snapshot_, false);
  // Zigbee2MQTT's devices do not announce themselves here, so only a state shows which are detectors.
  const bool finds_detectors = retained && !mapping().snapshots && !mapping().hub.name.empty() &&
                               !mapping().device_classes && !mapping().entities.used() &&
                               translator_.may_make_events(topic);
  const auto messages = is_first || finds_detectors ? translator_.translate_snapshot(topic, payloads, is_first, time)
                        : trial_                    ? trial_->translate(topic, payloads, retained, time)
                                                    : translator_.translate(topic, payloads, retained, time);
  if (trial_) republished_.use(mapping().republished);
  note_fit(topic, messages.front());
  for (BirthRow& row : translator_.sparkplug().births().take_changes()) {
    row.input = options_.identity;
    driver_.keep_birth(std::move(row));
  }
  keep_notes(translator_.device_classes().take_changes());
  keep_notes(translator_.device_models().take_changes());
  return messages;
}

// Snapshots and discovery messages do not show whether the mapping fits the devices that send now. Those of a hub do,
// since its devices may be quiet for hours, and its death is a fault of its own.
void Intake::note_fit(std::string_view topic, const Translated& message) {
  if (message.snapshot) {
    if ((topic == mapping().hub.topic && mapping().hub.retained) || entities().is_state(mapping(), topic))
      topics_.matched();
  } else if (!mapping().device_classes || !DeviceClasses::is_discovery(topic)) {
    if (message.reason == reason_no_rule || topic_.empty()) return note_unmatched(topic);
    topics_.matched();
  }
}

void Intake::note_unmatched(std::string_view topic) {
  counts_.unknown_topics.add();
  seen(topic);
  if (!names_a_secret(mapping().secrets, topic)) unmatched_.add(topic, driver_.now().now);
}

// The core does not see the number of such a message, since it would take it for a repeat.
void Intake::note_overtaken() {
  const auto late = sparkplug().take_overtaken();
  if (!late || tally_.stored == 0 || mapping().source.kind == SourceKind::plain) return;
  Gap gap;
  gap.reason = uplink::late_numbers_reason;
  gap.source = {options_.identity, late->node};
  gap.incarnation = std::to_string(late->birth);
  gap.source_first = gap.source_last = static_cast<std::int64_t>(late->number);
  gap.count = 1;
  driver_.add_gap(std::move(gap));
}

void Intake::finish(std::span<const Payload> payloads, Outcome outcome) {
  note_overtaken();
  translator_.release();
  if (outcome == Outcome::blocked) return;  // counted when it comes again
  translator_.device_classes().forget_missed_alarm();
  if (!has_advised_charset_ && !translator_.charset_advice().empty()) {
    has_advised_charset_ = true;
    LOG(warning, "input {}: {}", options_.input, translator_.charset_advice());
  }
  counts_.messages.add(payloads.size());
  if (tally_.stored + tally_.dropped > 0) counts_.mapped.add();
  for (const Payload& payload : payloads) counts_.bytes.add(payload.bytes.size());
  if (options_.recent_bytes == 0) return;
  if (tally_.stored > 0) recent_.note_stored(topic_);
  if (tally_.ignored > 0) return;
  for (const Payload& payload : payloads.last(std::min(payloads.size(), RecentMessages::count_max)))
    recent_.add(mapping(), topic_, payload);
}

void Intake::begin_trial(std::shared_ptr<const Mapping> mapping, std::vector<std::string> filters) {
  trial_.emplace(translator_, std::move(mapping), std::move(filters),
                 [this](std::span<const Translated> messages) { return objection_to(messages); });
  trial_until_ = never;
}

void Intake::end_trial(bool keep) {
  if (!trial_) return;
  trial_->end(keep);
  recent_.sift(mapping());
  trial_until_ = driver_.now().now + trial_afterglow;
  republished_.use(mapping().republished);
}

std::string_view Intake::objection_to(std::span<const Translated> messages) {
  contents_.clear();
  for (const Translated& message : messages)
    for (const MappedEvent& event : std::span(message.events).first(message.count))
      contents_.push_back({event.stream, event.key, event.value, {}});
  return driver_.objection_on_trial(contents_, event_headers_bytes_max);
}

Outcome Intake::begin_group(std::span<const Translated> messages) {
  std::vector<TakenEvent> events;
  const auto add = [&](std::string_view topic, std::size_t bytes) {
    if (const auto stream = driver_.stream(topic))
      events.push_back({*stream, static_cast<std::int32_t>(bytes + event_headers_bytes_max)});
  };
  for (const Translated& message : messages) {
    for (std::size_t i = 0; i < message.count; ++i)
      add(message.events[i].stream, message.events[i].key.size() + message.events[i].value.size());
    if (message.verdict == Mapped::Verdict::refused && options_.dead_letters)
      add(uplink::dead_letter_topic, letter_payload(mapping(), topic_, message).bytes.size());
  }
  contents_.clear();
  for (const Translated& message : messages)
    for (const MappedEvent& event : std::span(message.events).first(message.count))
      contents_.push_back({event.stream, event.key, event.value, {}});
  return driver_.begin_group(std::move(events), contents_, options_.awaited);
}

// Leaves out the states that a bridge publishes again when it starts.
Outcome Intake::take_single(Translated& message) {
  const bool bridged = message.verdict == Mapped::Verdict::events && !mapping().republished.topic.empty();
  if (bridged && republished_.repeats(message.device, translator_.last_parsed(), driver_.now())) {
    message.verdict = Mapped::Verdict::ignored;
    message.snapshot = true;
  }
  const Outcome outcome = take(message);
  if (bridged && tally_.stored > 0) republished_.taken(message.device);
  return outcome;
}

void Intake::take_all(std::span<Translated> messages) {
  bool repeat = false;
  for (Translated& message : messages) {
    if (!message.follows)
      repeat = take(message) == Outcome::repeat && (message.numbered || message.identity);
    else if (repeat)
      tally_.repeated += message.count;
    else
      take(message);
  }
}

Outcome Intake::take(Translated& message) {
  learn_confirm_topic(message);
  // A numbered heartbeat that was left out would look like a lost message.
  const bool may_skip = message.verdict == Mapped::Verdict::events && !message.numbered;
  if (may_skip && message.heartbeat && last_events_.is_early_heartbeat(message, driver_.now().now))
    message.verdict = Mapped::Verdict::ignored;
  switch (message.verdict) {
    case Mapped::Verdict::events: return take_events(message);
    case Mapped::Verdict::refused: return take_refused(message);
    case Mapped::Verdict::ignored:
      (message.snapshot ? counts_.snapshots : counts_.ignored).add();
      ++tally_.ignored;
      return Outcome::repeat;
    case Mapped::Verdict::notice: break;
  }
  driver_.device_says({{options_.identity, message.device},
                       message.source.incarnation,
                       message.notice.confirmed_through,
                       message.notice.lost_through});
  return Outcome::taken;
}

bool Intake::wants(std::string_view topic) {
  if (topic == mapping().republished.topic || (trial_ && trial_->other_wants(topic))) return true;
  if (mapping().device_classes && DeviceClasses::is_discovery(topic)) return true;
  if (topic == mapping().models.list_topic || topic == mapping().hub.topic || entities().concerns(mapping(), topic))
    return true;
  const TopicRule* rule = mapping().match(topic, captures_, true);
  if (rule == nullptr) note_unmatched(topic);
  return rule != nullptr && (!rule->ignore || !rule->bare.empty());
}

bool Intake::knows(std::string_view topic) const {
  Captures captures;
  return mapping().match(topic, captures, true) != nullptr || entities().concerns(mapping(), topic);
}

void Intake::seen(std::string_view topic) {
  if (!knows(topic) && !is_anothers_(topic)) topics_.unmatched(topic);
}

bool Intake::wants_topics() const { return !topics_.full() && topics_.none_for_a_minute(started_, driver_.now().now); }

std::string Intake::trouble() const {
  const std::string seen = topics_.text();
  if (seen.empty() || !topics_.none_for_a_minute(started_, driver_.now().now)) return {};
  return fmt::format(
      "no message fits the mapping {}, which reads {}; topics seen: {}. Name the mapping of these devices, or write "
      "one",
      mapping().name, fmt::join(mapping().filters(), ", "), seen);
}

// Whatever became of the delivery: a device with a ring is told where it stands also when what it says is refused.
void Intake::learn_confirm_topic(const Mapped& message) {
  if (mapping().source.kind != SourceKind::ring || message.device.empty() || message.confirm.empty()) return;
  const auto known = confirm_topics_.find(message.device);
  if (known == confirm_topics_.end()) {
    if (confirm_topics_.size() >= confirm_topics_max) confirm_topics_.erase(confirm_topics_.begin());
    confirm_topics_.emplace(message.device, message.confirm);
  } else if (known->second != message.confirm) {
    known->second = message.confirm;
  }
}

void Intake::note_clock(const Mapped& message) {
  const ClockTrust trust = message.time.trust;
  if (trust != ClockTrust::unset && trust != ClockTrust::ahead && trust != ClockTrust::unreadable) return;
  counts_.clocks_off.add();
  if (counts_.clocks_off.value() == 1)
    LOG(warning, "input {}: {} gives a time that is {}; its events say so in a header", options_.input, message.device,
        name_of(trust));
}

bool Intake::was_stored(const Mapped& message) const {
  const auto key = identity_key(message);
  return key && driver_.core().knows_identity(options_.identity, *key) && !last_events_.is_returning_state(message);
}

Outcome Intake::take_events(Translated& message) {
  const auto headers = headers_.of(message, is_changed_snapshot_ ? "retained" : was_queued_ ? "queued" : "", earliest_);
  contents_.clear();
  for (std::size_t i = 0; i < message.count; ++i)
    contents_.push_back({message.events[i].stream, message.events[i].key, message.events[i].value, headers});
  const Outcome outcome = offer(message, contents_);
  switch (outcome) {
    case Outcome::taken:
      note_clock(message);
      last_events_.stored(message, message.heartbeat ? driver_.now().now : Instant{});
      tally_.stored += message.count;
      break;
    case Outcome::repeat: tally_.repeated += message.count; break;
    case Outcome::dropped: tally_.dropped += message.count; break;
    case Outcome::refused: message.refuse(offer_refusal_); return take_refused(message);
    case Outcome::out_of_order:  // no dead letter: the device's ring still has it
      ++tally_.refused;
      break;
    case Outcome::blocked:
    case Outcome::later: break;
  }
  return outcome;
}

Outcome Intake::offer(const Translated& message, std::span<const Content> contents) {
  const SourceMark& mark = message.source;
  taken_.kind = message.numbered ? mark.kind : SourceKind::plain;
  taken_.source.device = mark.name.empty() || !message.numbered ? message.device : mark.name;
  taken_.incarnation = message.numbered ? mark.incarnation : std::string();
  taken_.number = message.numbered ? mark.number : 0;
  taken_.restarts = message.restarts;
  taken_.modulus = mapping().source.modulus;
  taken_.payload_hash = message.numbered && mark.incarnation.empty() ? fnv1a(as_text(message.source_bytes())) : 0;
  taken_.identity = identity_key(message);
  if (taken_.identity) taken_.payload_hash = *taken_.identity;
  taken_.stored_before = was_stored(message);
  taken_.previous = message.numbered ? mark.previous : std::nullopt;
  const Taking taking = driver_.take(taken_, contents);
  if (taking.outcome == Outcome::taken) taken_.notes.clear();
  if (taking.outcome == Outcome::refused) offer_refusal_ = taking.reason;
  return taking.outcome;
}

// A refused message uses up its number, even without a dead letter, so that its device can go on.
Outcome Intake::take_refused(Translated& message) {
  Outcome outcome = options_.dead_letters ? offer_dead_letter(message) : Outcome::refused;
  if (outcome == Outcome::refused && message.numbered) outcome = offer(message, {});
  if (outcome == Outcome::refused && message.numbered && options_.dead_letters) {
    message.numbered = false;  // the number itself was refused
    outcome = offer_dead_letter(message);
  }
  if (must_wait(outcome)) return outcome;
  counts_.refused.add();
  complain(note_refusal(message));
  return outcome;
}

Outcome Intake::offer_dead_letter(Translated& message) {
  const LetterPayload kept = letter_payload(mapping(), topic_, message);
  const std::string value =
      dead_letter_value({options_.agent, options_.input, topic_, message.reason, message.detail, as_bytes(kept.bytes),
                         kept.whole_bytes, message.around ? message.position : 0});
  message.time = {};
  const Content content{uplink::dead_letter_topic, message.device.empty() ? options_.site : message.key, value,
                        headers_.of(message)};
  const Outcome outcome = offer(message, {&content, 1});
  if (outcome == Outcome::refused) complain(fmt::format("cannot store the dead letter: {}", offer_refusal_));
  return outcome;
}

std::string Intake::note_refusal(const Mapped& message) {
  std::string_view detail = message.detail == topic_ ? "" : std::string_view(message.detail).substr(0, 128);
  while (!is_utf8(detail)) detail.remove_suffix(1);
  std::string text = fmt::format("{}{}{}", message.reason, detail.empty() ? "" : " ", detail);
  ++tally_.refused;
  if (refusal_.empty()) refusal_ = text;
  return text;
}

void Intake::complain(std::string_view text) {
  std::uint64_t suppressed = 0;
  if (!complaints_.pass(driver_.now().now, suppressed)) return;
  const std::string more = suppressed == 0 ? "" : fmt::format(" ({} more were not logged)", suppressed);
  const std::string place = line_ > 0 ? fmt::format("{}:{}", options_.input, line_)
                                      : fmt::format("input {}: {}", options_.input, topic_.substr(0, 128));
  LOG(warning, "{}: {}{}", place, text, more);
}

std::string_view Intake::confirm_topic(std::string_view device) const {
  const auto known = confirm_topics_.find(device);
  return known == confirm_topics_.end() ? std::string_view{} : std::string_view(known->second);
}

std::string confirmation(std::string_view incarnation, std::int64_t through) {
  return fmt::format("{{\"boot\":{},\"through\":{}}}", incarnation, through);
}

}  // namespace edgelog::agent
