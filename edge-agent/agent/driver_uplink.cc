// The half of the driver that faces the uplink: publishing, answers and heartbeats.
#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/record/batch.h"
#include "common/uplink/names.h"
#include "common/uplink/text_look.h"
#include "edge-agent/agent/driver.h"
#include "edge-agent/agent/fence.h"

namespace edgelog::agent {
namespace {

// Small changes are left out, so that the heartbeats of an idle site stay as short as they are.
bool is_news(const uplink::LinkFigures& link, const uplink::LinkFigures& told) {
  const auto [slow, fast] = std::minmax(link.bytes_per_second, told.bytes_per_second);
  const auto [near, far] = std::minmax(link.round_trip, told.round_trip);
  return 4 * fast > 5 * slow || (near == Duration{0} && far > near) || to_millis(far) > to_millis(near) * 3 / 2 + 200;
}

}  // namespace

// The log refuses a batch that overtakes another one of its stream: what is at hand waits for what is still read.
void Driver::perform(const PublishBatch& effect) {
  const StreamId stream = effect.batch.stream;
  const auto found = stored_.find({stream, effect.batch.first});
  if (found != stored_.end() && !reading_.contains(stream)) {
    if (found->second.size() <= stored_bytes_max) return publish_stored(effect, found->second);
    // A large batch is seldom sent twice, and the log has it.
    auto large = stored_.extract(found);
    stored_bytes_ -= large.mapped().size();
    return publish_stored(effect, std::move(large.mapped()));
  }
  const std::uint64_t number = ++last_reading_;
  Reading& reading = reading_[stream].emplace_back(Reading{number, effect, std::nullopt});
  if (found != stored_.end()) {
    reading.bytes = found->second;
    return;
  }
  ports_.log.read_batch(stream, effect.batch.first, [this, alive = alive_, stream, number](Result<Buffer> bytes) {
    if (!*alive) return;
    // After a reconnection the core counts from zero, and publishes what is in flight once more.
    const auto queue = reading_.find(stream);
    if (queue == reading_.end() || number < queue->second.front().number) return;
    const auto waiting = std::ranges::find(queue->second, number, &Reading::number);
    if (waiting != queue->second.end()) waiting->bytes = std::move(bytes);
    publish_read(stream);
    settle();
  });
}

void Driver::publish_read(StreamId stream) {
  auto& queue = reading_.at(stream);
  while (!queue.empty() && queue.front().bytes) {
    Reading next = std::move(queue.front());
    queue.pop_front();
    if (*next.bytes)
      publish_stored(next.effect, std::move(**next.bytes));
    else
      given_up_.push_back(next.effect.publish);  // acknowledged meanwhile
  }
  if (queue.empty()) reading_.erase(stream);
}

// Only what the core meant: by the time the bytes are read, another numbering may stand there.
void Driver::publish_stored(const PublishBatch& effect, Buffer bytes) {
  const auto header = record::parse_header(bytes);
  if (!header || header->producer_id != effect.batch.producer ||
      header->base_sequence != Sequence{0} + effect.batch.sequence)
    return given_up_.push_back(effect.publish);
  queue_.add({effect.publish, effect.topic, effect.partition, std::move(bytes), effect.batch});
}

void Driver::perform(const PublishFence& effect) {
  queue_.add({effect.publish, effect.topic, effect.partition, fence_batch(effect.id, effect.timestamp)});
}

void Driver::perform(const PublishLook& effect) {
  Buffer request = uplink::encode(effect.request);
  if (!effect.request.check_only && ports_.log.usage().has_written_text) {
    request.push_back(uplink::text_look_tag);
    if (origin_form_ == uplink::OriginForm::binary && !std::exchange(has_refused_look_, true))
      LOG(warning, "{}", gateway_problem());
  }
  queue_.add({effect.publish, effect.topic, std::nullopt, std::move(request)});
}

std::string Driver::gateway_problem() const {
  if (!has_refused_look_) return {};
  return "a stream waits, because its gateway is older than 0.11 and cannot find the batches that this site has sent "
         "to a newer one, so events would be stored twice; upgrade all gateways";
}

void Driver::restore_dangers(const InputRows& rows) {
  dangers_.restore(now().now, rows);
  review_dangers();
}

void Driver::note_danger(const Assigned& given, const Content& content) {
  if (!dangers_.is_new(content.key, content.value)) return;
  dangers_.add(now().now, given.stream, given.index);
  core_.keep_notes(dangers_.notes());
  core_.end_linger(given.stream);
  ports_.uplink.set_danger(dangers_.raised_at());
}

void Driver::review_dangers() {
  if (!dangers_.raised_at()) return;
  const std::vector<StreamStatus> all = core_.status();
  dangers_.keep_only([&](StreamId stream, EventIndex index) {
    return std::ranges::any_of(all, [&](const StreamStatus& one) {
      return one.state.oldest <= index && index < one.state.newest && core_.stream(one.state.topic) == stream;
    });
  });
  ports_.uplink.set_danger(dangers_.raised_at());
}

// Not above doors and alarms, which would then wait for all that is in front of the danger.
Rank Driver::rank_of(StreamId stream) const {
  Rank rank = core_.rank(stream);
  if (dangers_.holds(stream)) rank.urgency = safety_urgency;
  return rank;
}

SendQueue::Ports Driver::queue_ports() {
  return {[this](StreamId stream) { return rank_of(stream); },
          [this](const BatchRow& row) { return core_.is_wanted(now(), row); }, [this] { return budget(); },
          [this](const std::string& topic, Bytes payload, std::optional<PartitionIndex> partition) {
            return publish(topic, payload, partition);
          }};
}

LinkBudget Driver::budget() const {
  LinkBudget allowed = link_.budget(now().now);
  if (pulse_.awaits_urgent_answer(now().now)) allowed.free_bytes = 0;
  return allowed;
}

// On a full link, an event that waited for the previous answer would pass through the link's queue twice. On any other
// link that answer comes soon enough, and waiting for it saves bytes.
std::optional<Duration> Driver::urgent_linger() const {
  return queue_.is_waiting() || link_.is_loaded() ? std::optional(seconds(1)) : std::nullopt;
}

// What waits on an idle link is large, so it needs a heartbeat as its announcement anyway.
void Driver::probe_link() {
  if (!link_.needs_probe(now().now) || !queue_.is_waiting()) return;
  link_.probed(now().now);
  pulse_.must_announce(now().now, LinkMeter::untested_bytes_max + 1);
  publish_heartbeat();
}

// The first event of a stream follows its heartbeat and the answer. If it is urgent, the link is left to drain
// meanwhile, so that only the heartbeat waits behind a backlog.
void Driver::ask_for_topic(Rank rank) {
  publish_due_heartbeat();
  if (rank > Rank{}) pulse_.mark_urgent();
}

std::optional<std::uint64_t> Driver::publish(const std::string& topic, Bytes payload,
                                             std::optional<PartitionIndex> partition) {
  if (pulse_.must_announce(now().now, payload.size())) publish_heartbeat();
  const auto ticket =
      ports_.uplink.publish(topic, payload, partition ? std::optional(partition->value()) : std::nullopt, false);
  if (!ticket) return std::nullopt;
  bytes_published_ += payload.size();
  pulse_.published(*ticket, payload.size());
  link_.sent(now().now, *ticket, payload.size());
  return *ticket;
}

// Heartbeats and documents do not wait in the queue, but they take their part of the link's budget.
std::optional<std::uint64_t> Driver::announce(const std::string& topic, Bytes payload,
                                              const uplink::Properties& properties, bool retain) {
  const auto ticket = ports_.uplink.announce(topic, payload, properties, retain);
  if (!ticket) return std::nullopt;
  std::size_t bytes = payload.size();
  for (const auto& [name, value] : properties) bytes += name.size() + value.size();
  link_.sent(now().now, *ticket, bytes);
  return *ticket;
}

// Streams that block stop an eighth below the log's limit.
void Driver::watch_backlog() {
  const LogUsage usage = ports_.log.usage();
  std::int64_t room = usage.short_of_space ? 0 : core_.log_limit() - core_.log_limit() / 8 - usage.log_bytes;
  if (usage.disk_free_bytes >= 0) room = std::min(room, usage.disk_free_bytes);
  const bool knew = !link_problem().empty();
  shortfall_.observe(now().now, {ports_.uplink.connected(), queue_.is_waiting(), link_.estimate().bytes_per_second,
                                 room, core_.status()});
  if (!knew && !link_problem().empty()) LOG(warning, "{}", link_problem());
}

void Driver::connected() {
  reading_.clear();
  given_up_.clear();
  queue_.clear();
  pulse_.set_link(link_.estimate());
  pulse_.connected();
  repeat_stamp();
  publish_heartbeat();  // first, so that the gateway need not call for one
  say_online();
  if (ports_.former_server) core_.set_former_server(ports_.former_server());
  core_.step(ports_.clock(), Connected{ports_.uplink.payload_bytes_max()}, effects_);
  if (commands_.poll_again) commands_.poll_again();
  settle();
}

void Driver::say_online() {
  announce(uplink::state_topic(config_.agent), as_bytes("online"), uplink::properties_of(config_.pulse), true);
}

void Driver::crowded(Duration spread) { core_.step(ports_.clock(), Crowd{spread}, effects_); }

void Driver::disconnected() {
  reading_.clear();
  queue_.clear();
  link_.disconnected(now().now);
  core_.step(ports_.clock(), Disconnected{}, effects_);
  settle();
}

void Driver::handed_over(std::uint64_t ticket, bool by_puback) {
  by_puback ? link_.confirmed(now().now, ticket) : link_.forget(ticket);
  pulse_.set_link(link_.estimate());
  pulse_.taken(now().now, ticket);
  queue_.taken(ticket);
  settle();
}

bool Driver::uplink_message(Bytes payload) {
  if (uplink::Answers answers; uplink::decode(payload, answers)) {
    core_.step(ports_.clock(), answers, effects_);
    if (ports_.acknowledged && !answers.batches.empty()) ports_.acknowledged(core_.acknowledgements());
    review_dangers();
    settle();
  } else if (uplink::SiteList own; uplink::decode(payload, own)) {
    if (question_answered(own)) listed(uplink::as_topic_list(own));
  } else if (const auto receipt = uplink::piece_receipt_in(payload)) {
    queue_.follow(*receipt);
    settle();
  } else if (uplink::is_call(payload)) {
    pulse_.called();
    stamp_heard_ = false;
    stamped_question_ = -1;  // the pulse decides when a call is answered
    publish_due_heartbeat();
    if (commands_.poll_again) commands_.poll_again();
  } else if (const auto document = uplink::document_in(payload); document && document_handler_) {
    report_requested_ = report_requested_ || document->kind == uplink::Document::report_request;
    document_handler_(*document);
  } else if (const auto part = uplink::download_part_in(payload); part && download_handler_) {
    download_handler_(*part);
  } else {
    return commands_.offered && commands_.offered(payload);
  }
  return true;
}

bool Driver::question_answered(const uplink::SiteList& list) {
  if (!pulse_.answered(list)) return false;
  stamp_heard_ = stamp_heard_ || list.number == stamped_question_;
  for (const uplink::Erasure& erasure : list.erasures)
    if (erasure.at <= list.gateway_time) core_.topic_erased(erasure.topic, erasure.at);
  std::map<std::string, WallMillis> deletions;
  for (const uplink::Erasure& deletion : list.deletions)
    if (deletion.at <= list.gateway_time) deletions[deletion.topic] = deletion.at;
  core_.topics_deleted(deletions);
  origin_form_ = list.origin_form;
  if (origin_form_ == uplink::OriginForm::text) has_refused_look_ = false;
  if (list.assembled) queue_.listed(*list.assembled);
  return true;
}

void Driver::listed(const uplink::TopicList& list) {
  core_.step(ports_.clock(), list, effects_);
  settle();
}

void Driver::repeat_stamp() {
  stamp_heard_ = false;
  stamped_question_ = 0;
}

void Driver::set_stamp(uplink::Stamp stamp) {
  if (stamp == stamp_) return;
  stamp_ = std::move(stamp);
  repeat_stamp();
  publish_heartbeat();
}

void Driver::publish_document(uplink::Carried document) {
  const Buffer payload = uplink::encode(document);
  if (std::cmp_greater(payload.size(), ports_.uplink.payload_bytes_max())) return;
  uplink::Properties properties;
  if (stamp_ && document.kind == uplink::Document::report) uplink::add_stamp(properties, *stamp_);
  if (pulse_.must_announce(now().now, payload.size())) publish_heartbeat();
  const auto ticket = announce(uplink::heartbeat_topic(config_.agent), payload, properties, false);
  if (!ticket) return;
  bytes_published_ += payload.size();
  pulse_.published(*ticket, payload.size());
}

bool Driver::publish_poll(Bytes poll) {
  if (!ports_.uplink.connected() || !announce(uplink::heartbeat_topic(config_.agent), poll, {}, false)) return false;
  bytes_published_ += poll.size();
  return true;
}

void Driver::publish_heartbeat() {
  if (ports_.uplink.connected()) publish_heartbeat(draft_heartbeat(core_, config_, now()));
}

void Driver::publish_due_heartbeat() {
  if (!ports_.uplink.connected()) return;
  HeartbeatDraft draft = draft_heartbeat(core_, config_, now());
  const bool stamp_untold = stamp_ && !stamp_heard_ && stamped_question_ == 0;
  if (stamp_untold || pulse_.due(now().now, draft.vitals)) publish_heartbeat(std::move(draft));
}

void Driver::publish_heartbeat(HeartbeatDraft draft) {
  const Instant at = now().now;
  draft.message.software_version = version_;
  draft.message.disk_free_bytes = ports_.log.usage().disk_free_bytes;
  uplink::Question question = pulse_.question(at);
  question.partitions = std::move(draft.partitions);
  const Buffer payload = uplink::encode(draft.message);
  uplink::Properties properties = uplink::properties_of(question);
  const bool stamped = stamp_ && !(stamp_heard_ && report_requested_);
  if (stamped) uplink::add_stamp(properties, *stamp_);
  const uplink::LinkFigures link = link_.measured();
  const bool tells_link = link.round_trip > Duration{0} && (stamped || is_news(link, link_told_));
  if (tells_link) uplink::add_link(properties, link);
  const auto ticket = announce(uplink::heartbeat_topic(config_.agent), payload, properties, false);
  if (!ticket) return;  // it stays due
  if (tells_link) link_told_ = link;
  if (stamped) stamped_question_ = question.number;
  bytes_published_ += payload.size();
  pulse_.asked(at, *ticket, draft.vitals);
}

}  // namespace edgelog::agent
