#include "edge-agent/agent/driver.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "edge-agent/agent/seal.h"
#include "edge-agent/core/refusals.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t event_fixed_bytes = 16;  // lengths and differences, at most, of what is short

std::size_t bytes_of(const Content& content) {
  std::size_t bytes = event_fixed_bytes + content.key.size() + content.value.size();
  for (const auto& header : content.headers) bytes += header.name.size() + header.value.size() + 4;
  return bytes;
}

}  // namespace

Driver::Driver(const Config& config, Persisted persisted, std::uint64_t seed, bool log_lost, std::string version,
               DriverPorts ports)
    : config_(config),
      version_(std::move(version)),
      ports_(std::move(ports)),
      last_run_(persisted, log_lost),
      core_(config, std::move(persisted), seed, ports_.clock(), log_lost) {}

Driver::~Driver() { *alive_ = false; }

void Driver::add_input(std::string name, Inlet& input) { inputs_.emplace(std::move(name), &input); }

void Driver::remove_input(const std::string& name) {
  const auto found = inputs_.find(name);
  if (found == inputs_.end()) return;
  const auto gone = [input = found->second](const Waiting& w) { return w.input == input; };
  std::erase_if(waiting_, gone);
  std::erase_if(waiting_under_way_, gone);
  inputs_.erase(found);
}

std::optional<StreamId> Driver::stream_for(std::string_view topic) {
  if (const auto known = streams_.find(topic); known != streams_.end()) return known->second;
  const auto stream = core_.stream(topic);
  if (!stream) return std::nullopt;
  streams_.emplace(topic, *stream);
  new_stream_ = std::max(new_stream_, std::optional(core_.rank(*stream)));
  return stream;
}

// An event whose own stream finds no place still reaches the server if it tells of an alarm or a door.
std::optional<StreamId> Driver::stand_in_for(const Content& content) {
  crowded_out_ = content.topic;
  follows_alarms_ = true;
  if (alarms_.may_change(content.key, content.value)) return stream_for(alarms_stream);
  return tells_of_door(content.value) ? stream_for(doors_stream) : std::nullopt;
}

std::string Driver::streams_note() const {
  if (crowded_out_.empty() || core_.has_stream(crowded_out_)) return {};
  return fmt::format(
      "the site has its limit of {} streams, so events of new ones such as {} become dead letters, or go to `alarms` "
      "and `doors` if they tell of these. Correct the devices that name stray streams; idle ones go once their copies "
      "have expired. A table [stream.NAME] gives a stream a place at once",
      config_.streams_max, crowded_out_);
}

Taking Driver::take(Taken& message, std::span<const Content> contents) {
  message.events.clear();
  for (const Content& content : contents) {
    auto stream = stream_for(content.topic);
    if (!stream) stream = stand_in_for(content);
    if (!stream) return {Outcome::refused, "too many streams", {}};
    message.events.push_back({*stream, static_cast<std::int32_t>(bytes_of(content))});
  }
  classify(message, contents);
  const Taking taking = core_.step(ports_.clock(), message, effects_);
  if (note_wait(taking.outcome) != Outcome::taken) return taking;
  ASSERT(taking.events.size() == contents.size());
  for (std::size_t i = 0; i < contents.size(); ++i) {
    const Assigned& given = taking.events[i];
    const auto at = static_cast<std::size_t>(given.stream.value());
    if (gathered_.size() <= at) gathered_.resize(at + 1);
    Gathered& run = gathered_[at];
    if (!run.events.empty() && run.next < given.index) interrupted_.emplace_back(given.stream, std::exchange(run, {}));
    if (run.events.empty()) {
      run.first = run.next = given.index;
      run.base_time = run.last_time = given.timestamp;
    }
    ASSERT(run.next == given.index);
    append_event(run.events, given.timestamp.value() - run.last_time.value(), contents[i].key, contents[i].value,
                 contents[i].headers);
    run.last_time = given.timestamp;
    run.next = run.next + 1;
    note_danger(given, contents[i]);
  }
  if (follows_alarms_) note_urgency(message, contents);
  return taking;
}

void Driver::classify(Taken& message, std::span<const Content> contents) {
  message.proxied = proxied_;
  message.alarm = message.door = false;
  if (!core_.lacks_room(message)) return;
  follows_alarms_ = true;
  message.alarm =
      std::ranges::any_of(contents, [this](const Content& one) { return alarms_.may_change(one.key, one.value); });
  message.door = std::ranges::any_of(contents, [](const Content& one) { return tells_of_door(one.value); });
}

Outcome Driver::begin_group(std::vector<TakenEvent> events, std::span<const Content> contents, bool awaited) {
  Taken all;
  all.events = std::move(events);
  all.awaited = awaited;
  classify(all, contents);
  return note_wait(core_.begin_group(all));
}

// A ring waits for its confirmations whichever input it uses, and the server of a subscription is one sender.
void Driver::note_urgency(const Taken& message, std::span<const Content> contents) {
  for (std::size_t i = 0; i < contents.size(); ++i)
    if (alarms_.changes(contents[i].key, contents[i].value)) core_.expedite(message.events[i].stream);
  if (message.kind == SourceKind::ring) awaited_by(message.source.input, "ring " + message.source.device);
  if (message.awaited) note_sender(message.source.input, "");
}

void Driver::awaited_by(std::string_view input, std::string_view sender) {
  if (on_flash()) core_.await_commit(now().now);
  note_sender(input, sender);
}

void Driver::note_sender(std::string_view input, std::string_view sender) {
  if (!on_flash() || core_.all_durable()) return;
  if (senders_.sent(now().now, std::string(input).append(" ").append(sender))) sender_waits_ = true;
}

std::string_view Driver::objection_on_trial(std::span<const Content> contents, std::size_t headers_bytes) const {
  std::set<std::string_view> fresh;
  for (const Content& content : contents) {
    if (std::cmp_greater(bytes_of(content) + headers_bytes, config_.event_bytes_max)) return refusals::event_too_large;
    if (!streams_.contains(content.topic)) fresh.insert(content.topic);
  }
  if (fresh.empty()) return {};
  const auto all = core_.status();
  for (const StreamStatus& stream : all) fresh.erase(stream.state.topic);
  return fresh.empty() || 4 * (all.size() + fresh.size()) <= std::size_t{3} * config_.streams_max ? ""
                                                                                                  : "too many streams";
}

Outcome Driver::note_wait(Outcome outcome) {
  if (outcome == Outcome::blocked && !core_.is_busy()) ++held_up_;
  return outcome;
}

void Driver::set_streams(std::map<std::string, StreamSettings> streams) {
  config_.streams = streams;
  core_.set_streams(std::move(streams));
  wake();
}

void Driver::device_says(const DeviceSays& says) { core_.step(ports_.clock(), says, effects_); }

// What is gathered may be a gap or a source's number alone.
void Driver::when_durable(Inlet& input, std::uint64_t ticket) {
  settle();  // what is handed out already is under way
  if (core_.is_gathering())
    waiting_.push_back({&input, ticket});
  else if (under_way_ || failed_)
    waiting_under_way_.push_back({&input, ticket});
  else
    input.durable(ticket);
}

void Driver::hurry() {
  core_.step(ports_.clock(), Hurry{}, effects_);
  settle();
}

// Effects and sending may step the core again. The queue sends last, so that it chooses among all that is ready.
void Driver::settle() {
  if (std::exchange(settling_, true)) return;
  if (std::exchange(sender_waits_, false)) core_.step(ports_.clock(), Hurry{}, effects_);
  do {
    for (const auto& ended : {std::exchange(given_up_, {}), queue_.take_finished()})
      for (const PublishId id : ended) core_.step(ports_.clock(), HandedOver{id}, effects_);
    for (const PublishId id : queue_.take_incomplete()) core_.step(ports_.clock(), Incomplete{id}, effects_);
    performing_.clear();
    std::swap(performing_, effects_);
    for (const Effect& effect : performing_) std::visit([this](const auto& one) { perform(one); }, effect);
    queue_.send();
  } while (!effects_.empty() || !given_up_.empty() || queue_.has_finished());
  settling_ = false;
  if (const auto rank = std::exchange(new_stream_, std::nullopt)) ask_for_topic(*rank);
  probe_link();
  core_.set_urgent_linger(urgent_linger());
  ports_.wake_at(std::min(core_.deadline(), queue_.is_waiting() ? link_.next_piece_at(now().now) : never));
}

void Driver::wake() {
  core_.step(ports_.clock(), Tick{}, effects_);
  settle();
}

void Driver::perform(const Commit& effect) {
  if (failed_) {
    // The same transaction once more, with the payloads from before.
    ASSERT(failed_->transaction.id == effect.transaction.id);
    CommitWork work = std::move(*failed_);
    failed_.reset();
    return hand_in(std::move(work));
  }
  CommitWork work{effect.transaction, {}};
  for (const Op& op : effect.transaction.ops)
    if (const auto* insert = std::get_if<InsertEvents>(&op)) work.runs.push_back(take_gathered(*insert));
  waiting_under_way_.insert(waiting_under_way_.end(), waiting_.begin(), waiting_.end());
  waiting_.clear();
  senders_.commit_began();
  hand_in(std::move(work));
}

Run Driver::take_gathered(const InsertEvents& op) {
  const auto at = static_cast<std::size_t>(op.stream.value());
  ASSERT(at < gathered_.size());
  const bool is_interrupted = !interrupted_.empty() && interrupted_.front().first == op.stream;
  Gathered& run = is_interrupted ? interrupted_.front().second : gathered_[at];
  ASSERT(run.first == op.first && op.last < run.next);
  if (op.last + 1 == run.next) {
    Run whole{op.stream, op.first, op.last, run.base_time, std::move(run.events)};
    run.events = {};
    if (is_interrupted) interrupted_.pop_front();
    return whole;
  }
  const auto split = split_run({run.events, run.first, run.base_time}, op.last + 1);
  ASSERT(split);
  const Bytes before = split->before.events, after = split->after.events;
  Run part{op.stream, op.first, op.last, run.base_time, Buffer(before.begin(), before.end())};
  run.base_time = split->after.base_time;
  run.events = Buffer(after.begin(), after.end());
  run.first = op.last + 1;
  return part;
}

void Driver::hand_in(CommitWork work) {
  ASSERT(!under_way_);
  under_way_ = true;
  work.origin_form = origin_form_;
  ports_.log.commit(std::move(work), [this, alive = alive_](CommitDone done) {
    if (*alive) committed(std::move(done));
  });
}

void Driver::committed(CommitDone done) {
  under_way_ = false;
  const std::int64_t id = done.work.transaction.id;
  disk_full_ = !done.status;
  if (!done.status) {
    LOG(error, "commit failed: {}", done.status.error().what);
    failed_ = std::move(done.work);
    core_.step(ports_.clock(), CommitFailed{id}, effects_);
    return settle();
  }
  senders_.committed(now().now);
  forget(done.work.transaction);
  for (BatchBytes& batch : done.to_publish) keep(std::move(batch));
  const auto durable = std::exchange(waiting_under_way_, {});
  core_.step(ports_.clock(), Committed{id, std::move(done.sealed_bytes), std::move(done.refills)}, effects_);
  tell_usage();
  settle();
  for (const Waiting& one : durable)
    if (is_there(one.input)) one.input->durable(one.ticket);
  resume_inputs();
}

void Driver::tell_usage() {
  const LogUsage usage = ports_.log.usage();
  const std::uint64_t released = core_.counts().streams_released;
  core_.step(
      ports_.clock(),
      Usage{usage.log_bytes, usage.short_of_space, usage.takes_alarms, usage.disk_bytes_max, usage.reserve_bytes},
      effects_);
  if (core_.counts().streams_released != released) {
    std::erase_if(streams_, [this](const auto& entry) { return !core_.has_stream(entry.first); });
    crowded_out_.clear();
  }
  const bool full = core_.is_disk_full();
  if (std::exchange(short_of_space_, full) != full)
    LOG(warning, "{}",
        full ? "disk full: the remaining space is kept for alarms, and for events that can be sent at once"
             : "disk space available; reading inputs");
}

void Driver::report_drops() {
  const std::uint64_t dropped = core_.counts().events_dropped;
  if (dropped == drops_reported_ || now().now < next_drop_report_) return;
  LOG(warning, "dropped {} events ({} since the start); the topic edgelog.gaps names them and the reason",
      dropped - drops_reported_, dropped);
  drops_reported_ = dropped;
  next_drop_report_ = now().now + seconds(10);
}

void Driver::tend() {
  report_drops();
  review_dangers();
  ports_.log.tend();
  tell_usage();
  settle();
  watch_backlog();
  publish_due_heartbeat();
  resume_inputs();  // there may be room now, without any commit
}

void Driver::resume_inputs() {
  std::vector<Inlet*> all;
  for (const auto& [name, input] : inputs_) all.push_back(input);
  for (Inlet* input : all)
    if (is_there(input)) input->resume();
}

bool Driver::is_there(const Inlet* input) const {
  return std::any_of(inputs_.begin(), inputs_.end(), [&](const auto& entry) { return entry.second == input; });
}

void Driver::keep(BatchBytes batch) {
  stored_bytes_ += batch.bytes.size();
  auto& place = stored_[{batch.stream, batch.first}];
  stored_bytes_ -= place.size();
  place = std::move(batch.bytes);
  while (stored_bytes_ > stored_bytes_max && stored_.size() > 1) {
    stored_bytes_ -= stored_.begin()->second.size();
    stored_.erase(stored_.begin());
  }
}

// The bytes of what a transaction deleted or wrote anew.
void Driver::forget(const Transaction& transaction) {
  const auto drop = [this](StreamId stream, EventIndex first) {
    const auto found = stored_.find({stream, first});
    if (found == stored_.end()) return;
    stored_bytes_ -= found->second.size();
    stored_.erase(found);
  };
  for (const Op& op : transaction.ops) {
    if (const auto* gone = std::get_if<DeleteBatch>(&op)) drop(gone->stream, gone->first);
    if (const auto* aside = std::get_if<SetAside>(&op)) drop(aside->stream, aside->first);
    if (const auto* anew = std::get_if<Reseal>(&op)) drop(anew->stream, anew->first);
  }
}

void Driver::perform(const ConfirmDevice& effect) {
  const auto input = inputs_.find(effect.source.input);
  if (input != inputs_.end()) input->second->confirm(effect.source.device, effect.incarnation, effect.through);
}
void Driver::perform(const Notice& effect) { LOG(warning, "{}", effect.text); }

}  // namespace edgelog::agent
