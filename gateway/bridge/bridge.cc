#include "gateway/bridge/bridge.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/text/numbers.h"
#include "gateway/bridge/batch_facts.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
namespace {

constexpr Duration log_silence_max = seconds(30);  // three cycles of the topic list
// After an hour's outage a site has tens of kilobytes: so 10,000 of them bring some ten megabytes a second.
constexpr std::int64_t spread_ms_per_agent = 3;
constexpr std::string_view heartbeat_prefix = "edgelog/1/hb/", state_prefix = "edgelog/1/state/";
constexpr const char* token_topic = "edgelog/1/gateways";
constexpr Duration token_period = seconds(10);
// Each turn costs wake-ups, requests and a sync of the log, however few batches it carries. So while this many agents
// wait for the log, the next batches collect for a moment. Fewer agents never wait, however much they send.
constexpr std::size_t crowd_agents_min = 32;
constexpr Duration crowd_moment = milliseconds(10);

std::optional<PartitionIndex> parse_partition(std::string_view text) {
  const auto value = text::to_number<std::int32_t>(text);
  return value ? std::optional(PartitionIndex{*value}) : std::nullopt;
}

// An agent gathers 192 KiB, or seals one event alone; JSON of the size of a batch that compressed to a fourth.
std::size_t plain_bytes_max(std::int64_t batch_bytes_max) {
  return std::max(ReaderConfig{}.plain_bytes_max, 4 * static_cast<std::size_t>(batch_bytes_max));
}

constexpr std::array<std::string_view, 2> shard_kinds{"up", "look"};

std::string filter(std::string_view kind, std::uint32_t shard) { return fmt::format("edgelog/1/{}/{}/#", kind, shard); }

bool is_of_a_shard(const std::string& filter) {
  return std::any_of(shard_kinds.begin(), shard_kinds.end(),
                     [&](std::string_view kind) { return filter.starts_with(fmt::format("edgelog/1/{}/", kind)); });
}

}  // namespace

Bridge::Bridge(BridgeConfig config, Ports ports, Events events, std::uint64_t seed)
    : ports_(std::move(ports)),
      events_(std::move(events)),
      generation_(config.generation),
      core_(config.core, seed),
      assemblies_({.batch_bytes_max = config.core.batch_bytes_max}),
      topics_(config.topics, ports_.client, ports_.timer, topic_events()),
      outbox_(ports_.uplink),
      reader_(generation_, ports_.client, {.plain_bytes_max = plain_bytes_max(config.core.batch_bytes_max)}),
      fleet_(config.fleet, config.name, ports_.client, ports_.timer),
      courier_({ports_.client, ports_.uplink, ports_.timer, ports_.wall}, courier_events()),
      commands_({ports_.client, ports_.uplink, ports_.timer, ports_.wall}, courier_,
                {[this] { topics_.start(); }, [this] { schedule(); }}),
      read_check_(config.name),
      membership_(
          config.group, ports_.client, ports_.timer, [this](const Shards& shards) { own(shards); },
          [this](const std::string& trouble) { events_.state("group", trouble); }, seed ^ 0x5eed),
      tokens_(seed) {
  fleet_.set_hooks({std::bind_front(&Courier::awaits_report, &courier_),
                    std::bind_front(&Courier::fleet_record_written, &courier_)});
  if (ports_.former != nullptr) follow_former_log(config);
}

Topics::Events Bridge::topic_events() {
  return {[this](TopicsKnown known) { topics_known(std::move(known)); },
          [this](const std::vector<std::string>& findings) { events_.findings(findings); },
          [this](const std::string& reason) {
            events_.state("topics", reason);
            if (!reason.empty()) events_.state("log", "");
          },
          [this](const std::string& topic) { return former_ ? former_->partitions(topic) : 0; },
          [this] { sites_.poll_began(ports_.timer.now()); },
          [this](const std::string& topic) { return sites_.is_named(topic); },
          [this](const std::string& topic) { return commands_.is_for_commands(topic); }};
}

Courier::Events Bridge::courier_events() {
  return {[this](std::string_view topic) { topics_.needs_own(topic); },
          [this](const std::string& agent, const Courier::Named& named) {
            fleet_.named(agent, {named.site, named.twin}, named.at_start);
            commands_.core().twin(agent, named.twin);
          },
          [this] { schedule(); },
          [this](const std::string& agent, bool forgotten) { fleet_.forgotten(agent, forgotten); }};
}

void Bridge::follow_former_log(const BridgeConfig& config) {
  former_.emplace(
      config.group, config.topics.rules, FormerLog::Ports{*ports_.former, ports_.timer, ports_.wall},
      FormerLog::Events{[this](const std::string& reason) { events_.state("former log", reason); },
                        [this](const std::string& topic) { topics_.needed(topic); }, [this] { topics_.start(); }});
  reader_.add_former(*former_, *ports_.former);
}

void Bridge::start() {
  events_.state("log", "no broker has answered yet");
  events_.state("mqtt", "not connected yet");
  ports_.client.on_metadata([this] {
    commands_.review_declarations();
    topics_.metadata_changed();
    schedule();
  });
  ports_.client.start();
  if (former_) former_->start();
  topics_.start();
  events_.state("group", "joins once MQTT and the log answer");
  // Until the group has spoken every shard is served, so that one that starts again after a crash need not
  // wait for its former self's session to end. Two who serve one shard do no harm, only work.
  own(Shards().set());
  ports_.uplink.subscribe(read_check_.topic());
  ports_.uplink.subscribe(token_topic);
  ports_.uplink.subscribe(fmt::format("{}+", heartbeat_prefix));
  ports_.uplink.subscribe(fmt::format("{}+", state_prefix));
  schedule();
}

void Bridge::stop(std::function<void()> done) {
  attendance_.end();
  membership_.leave(std::move(done));
}

void Bridge::own(const Shards& shards) {
  metrics_.shards.set(static_cast<std::int64_t>(shards.count()));
  fleet_.own(shards);
  courier_.own(shards);
  commands_.core().own(shards);
  sites_.own(ports_.timer.now(), shards);
  ShardsAssigned assigned;
  for (std::uint32_t shard = 0; shard < uplink::shard_count; ++shard)
    if (shards[shard]) assigned.shards.push_back(shard);
  feed(assigned);
}

void Bridge::on_alarm() {
  due_ = false;
  if (former_) former_->tick();
  topics_.tick();
  attend();
  membership_.tick();
  fleet_.tick(ports_.wall());
  assemblies_.expire(ports_.timer.now());
  judge_log();
  judge_delivery();
  publish_token();
  check_reading();
  if (ports_.timer.now() >= core_.deadline()) feed(Tick{});
  outbox_.flush(ports_.timer.now(), ports_.wall());
  tell_sites();
  courier_.tick();
  commands_.tick();
  schedule();
}

void Bridge::topics_known(TopicsKnown known) {
  log_reached_ = true;
  events_.state("log", "");
  for (const uplink::TopicEntry& topic : known.topics)
    for (std::size_t i = 0; i < topic.partitions.size(); ++i)
      if (topic.partitions[i].end.value() >= 0)
        stuck_.reachable({topic.name, PartitionIndex{static_cast<std::int32_t>(i)}}, ports_.timer.now());
  if (former_ && !former_->closed()) return;
  if (former_) known.producer_memory_ms = std::min(known.producer_memory_ms, to_millis(FormerLog::memory));
  for (uplink::TopicEntry& topic : known.topics)
    for (uplink::TopicPartition& partition : topic.partitions)
      partition = {generation_.for_agents(partition.end), generation_.for_agents(partition.leader_epoch)};
  feed(known);
  knows_topics_ = true;
  attend();
}

void Bridge::judge_look(const std::string& topic, std::int16_t error) {
  const auto known = static_cast<wire::ErrorCode>(error);
  if (known == wire::ErrorCode::none) obstacles_.passed("read " + topic);
  if (known == wire::ErrorCode::topic_authorization_failed)
    obstacles_.met("read " + topic, denial_text("read", topic), ports_.timer.now());
  if (known == fences_hidden)
    obstacles_.met("fences",
                   fmt::format("the log hides the fences of topic {} from this gateway, so agents cannot recover: let "
                               "its client id edgelog-gateway reach the brokers unchanged",
                               topic),
                   ports_.timer.now());
}

void Bridge::judge_delivery() {
  if (fleet_.denied())
    obstacles_.met("fleet", denial_text("write", uplink::fleet_topic), ports_.timer.now());
  else
    obstacles_.passed("fleet");
  if (std::string denial = courier_.problem(); !denial.empty())
    obstacles_.met("sites", std::move(denial), ports_.timer.now());
  else
    obstacles_.passed("sites");
  if (std::string problem = commands_.problem(); !problem.empty())
    obstacles_.met("commands", std::move(problem), ports_.timer.now());
  else
    obstacles_.passed("commands");
  if (std::string now = obstacles_.problem(ports_.timer.now()); now != obstacle_trouble_) {
    events_.state("agents", now);
    obstacle_trouble_ = std::move(now);
  }
  std::string trouble = stuck_.problem(ports_.timer.now());
  if (trouble == delivery_trouble_) return;
  if (delivery_trouble_.empty()) LOG(warning, "{}", trouble);
  events_.state("delivery", trouble);
  delivery_trouble_ = std::move(trouble);
}

// Repeated, because a gateway whose queue was full has missed it.
void Bridge::publish_token() {
  if (ports_.timer.now() < token_due_ || !ports_.uplink.connected()) return;
  std::array<std::byte, sizeof(ServerToken)> payload{};
  store_big(payload.data(), membership_.server());
  if (ports_.uplink.publish(token_topic, payload, false, {})) token_due_ = ports_.timer.now() + token_period;
}

void Bridge::token_came(Bytes payload) {
  if (payload.size() != sizeof(ServerToken)) return metrics_.bad_messages.add();
  membership_.set_server(load_big<ServerToken>(payload.data()));
}

void Bridge::judge_log() {
  if (!log_reached_ || ports_.timer.now() - topics_.last_known() < log_silence_max) return;
  log_reached_ = false;
  events_.state("log", "no broker answers: see the log for the reason");
}

void Bridge::check_reading() {
  const Instant now = ports_.timer.now();
  if (!ports_.uplink.connected()) return;
  if (read_check_.failed(now) && !read_check_.passed()) {
    events_.state("mqtt", "the server withholds messages: let this gateway's user read edgelog/1/# in its access list");
    attendance_.can_read(false);
  }
  if (read_check_.due(now) && ports_.uplink.publish(read_check_.topic(), {}, false, {})) read_check_.sent(now);
}

void Bridge::attend() { membership_.attend(attendance_.wanted(ports_.timer.now()) && knows_topics_); }

void Bridge::schedule() {
  topics_.poll_by(sites_.poll_due());
  if (due_) return;
  Instant at = std::min({core_.deadline(), topics_.deadline(), membership_.deadline(), fleet_.deadline(),
                         attendance_.deadline(), courier_.deadline(), commands_.deadline()});
  if (former_) at = std::min(at, former_->deadline());
  // A turn later, so that what is answered together is told together.
  if (ports_.uplink.connected())
    at = std::min({at, outbox_.deadline(), read_check_.deadline(ports_.timer.now()),
                   std::max({sites_.send_due(), sites_retry_at_, courier_.erasures_due()})});
  ports_.timer.wake_at(at);
  due_ = at <= ports_.timer.now();
}

void Bridge::feed(const Input& input) {
  Effects effects;
  effects.reserve(2);  // an answer and its release
  core_.step(ports_.timer.now(), input, effects);
  for (const Effect& effect : effects) std::visit([this](const auto& e) { perform(e); }, effect);
  for (const auto& [agent, throttled] : core_.take_throttle_changes()) {
    fleet_.throttled(agent, throttled);
    if (throttled)
      LOG(warning, "agent {} sends faster than its rate, so its backlog waits at the site; site_rates gives it more",
          agent);
    else
      LOG(info, "agent {} is no longer throttled", agent);
  }
  schedule();
}

void Bridge::connected() {
  for (const char* subject : {"mqtt publish", "mqtt subscriptions"}) events_.state(subject, "");
  events_.state("mqtt", "connected; waiting for a message to oneself");
  LOG(info, "connected to the MQTT server");
  mqtt_trouble_.clear();
  read_check_.connected(ports_.timer.now());
  attendance_.connected();
  // The same address may lead to another server now, so the former token proves nothing.
  membership_.set_server(tokens_.next());
  token_due_ = {};
  outbox_.room();
  sites_retry_at_ = {};
  sites_.session_started(ports_.timer.now());
  commands_.core().session_started();
  feed(SessionStarted{});
  // Gateways up to 0.9 have left a retained list there, which shows each site the names of all topics.
  ports_.uplink.publish(std::string(uplink::topics_topic), {}, true, {});
  topics_.start();
  schedule();
}

void Bridge::disconnected(const std::string& reason) {
  events_.state("mqtt", reason);
  if (mqtt_trouble_ != reason) LOG(warning, "{}; retrying", reason);
  mqtt_trouble_ = reason;
  read_check_.disconnected();
  attendance_.disconnected(ports_.timer.now());
  schedule();
}

void Bridge::acknowledged(const std::string& topic, int reason) {
  const bool taken = reason < uplink_refusal_min;
  if (topic == read_check_.topic()) {
    if (!taken) can_read();  // it may not write there: whether it may read cannot be told
    return;
  }
  if (!taken) metrics_.publishes_refused.add();
  if (topic != token_topic) return;
  events_.state("mqtt publish", taken ? "" : fmt::format("{}: refused, reason {:#x}", topic, reason));
  attendance_.token_answered(taken);
  attend();
  schedule();
}

// Without the fleet's filters a gateway serves its shards as well as any other.
void Bridge::filters_refused(const std::string& which, const std::vector<std::string>& filters) {
  events_.state("mqtt subscriptions", which);
  attendance_.filters_refused(std::any_of(filters.begin(), filters.end(), is_of_a_shard));
  attend();
  schedule();
}

void Bridge::room() {
  outbox_.flush(ports_.timer.now(), ports_.wall());
  tell_sites();
  commands_.core().room();
  schedule();
}

void Bridge::can_read() {
  if (read_check_.passed()) return;
  read_check_.done();
  events_.state("mqtt", "");
  attendance_.can_read(true);
  attend();
  schedule();
}

void Bridge::message(UplinkMessage message) {
  if (message.topic == read_check_.topic()) return can_read();
  if (message.topic == token_topic) return token_came(message.payload);
  metrics_.messages.add();
  if (fleet_came(message)) return schedule();
  const auto address = uplink::parse_up_topic(message.topic);
  if (!address) return metrics_.bad_topics.add();
  if (!address->look) return batch_came(*address, parse_partition(message.partition), std::move(message.payload));
  if (const auto piece = uplink::piece_in(message.payload)) return piece_came(*address, *piece);
  look_came(*address, message);
}

bool Bridge::fleet_came(const UplinkMessage& message) {
  if (message.topic.starts_with(state_prefix))
    state_came(message.topic.substr(state_prefix.size()), message);
  else if (message.topic.starts_with(heartbeat_prefix))
    heartbeat_came(message.topic.substr(heartbeat_prefix.size()), message);
  else
    return false;
  return true;
}

void Bridge::state_came(const std::string& agent, const UplinkMessage& message) {
  const std::string_view state = as_text(message.payload);
  if (state != "online" && state != "offline") return metrics_.bad_messages.add();
  const auto pulse = uplink::pulse_in(message.properties);
  fleet_.state(agent, state == "online", ports_.wall(), pulse.value_or(Duration{0}));
  if (state == "online") {
    if (pulse) sites_.online(ports_.timer.now(), agent);  // An agent without a pulse would not understand a call.
    return;
  }
  sites_.offline(agent);
  courier_.offline(agent);
  commands_.core().offline(ports_.wall(), agent);
}

void Bridge::heartbeat_came(const std::string& agent, const UplinkMessage& message) {
  if (auto poll = uplink::command_poll_in(message.payload))
    return commands_.core().polled(ports_.timer.now(), agent, std::move(*poll));
  if (auto request = uplink::download_request_in(message.payload))
    return courier_.download_request(agent, std::move(*request));
  if (const auto document = uplink::document_in(message.payload)) {
    if (!courier_.document(agent, *document, message.properties)) metrics_.bad_messages.add();
    return;
  }
  uplink::Heartbeat heartbeat;
  if (!uplink::decode(message.payload, heartbeat)) return metrics_.bad_messages.add();
  for (const uplink::StreamState& stream : heartbeat.streams)
    if (stream.newest > stream.acknowledged ||
        stream.state == static_cast<std::int8_t>(uplink::StreamPhase::topic_not_listed))
      topics_.needed(stream.topic);
  const auto question = uplink::question_in(message.properties);
  sites_.heartbeat(agent, heartbeat, question);
  if (question) courier_.heartbeat(agent, message.properties);
  if (fleet_.unforget(agent)) courier_.unforget(agent);
  fleet_.heartbeat(agent, std::move(heartbeat), ports_.wall(), question ? question->pulse : Duration{0});
  if (const auto link = uplink::link_in(message.properties)) fleet_.link(agent, *link);
}

// A receipt that finds no place is dropped: the next piece, or the agent's timeout, brings another.
void Bridge::piece_came(const uplink::UpAddress& address, const uplink::Piece& piece) {
  Assemblies::Outcome outcome = assemblies_.take(ports_.timer.now(), address.agent, address.topic, piece);
  if (outcome.receipt) ports_.uplink.answer(uplink::ack_topic(address.agent), uplink::encode(*outcome.receipt));
  if (outcome.batch) batch_came(address, piece.partition, std::move(*outcome.batch));
}

void Bridge::batch_came(const uplink::UpAddress& address, std::optional<PartitionIndex> partition, Buffer payload) {
  const Ticket ticket{++last_ticket_};
  BatchArrived arrived{ticket, address.agent, address.topic, partition, read_facts(payload, scratch_)};
  arrived.in_former_log = former_ && former_->has_producer(arrived.facts.producer_id);
  if (address.topic == uplink::outcomes_topic && arrived.facts.crc_ok)
    arrived.content_error = wire::code(commands_.check_outcomes(address.agent, payload));
  payloads_.emplace_hint(payloads_.end(), ticket,
                         Payload{std::make_shared<const Buffer>(std::move(payload)), ports_.timer.now()});
  feed(std::move(arrived));
  if (core_.agents_in_hand() >= crowd_agents_min) ports_.uplink.gather(crowd_moment);
}

void Bridge::look_came(const uplink::UpAddress& address, const UplinkMessage& message) {
  LookArrived arrived{address.agent, address.topic, {}};
  if (!uplink::decode(message.payload, arrived.request)) return metrics_.bad_messages.add();
  // An answer would make the agent report all its events as lost.
  if (const auto& last = arrived.request.expected; last && Generation::of(last->offset).number > generation_.number) {
    const std::string reason =
        fmt::format("agent {} has moved to a log of generation {}: check brokers and log_generation", address.agent,
                    Generation::of(last->offset).number);
    return obstacles_.met("generation", reason, ports_.timer.now());
  }
  feed(arrived);
}

void Bridge::perform(const Produce& effect) {
  const auto found = payloads_.find(effect.ticket);
  ASSERT(found != payloads_.end());
  const Ticket ticket = effect.ticket;
  found->second.to = {effect.topic, effect.partition};
  found->second.token =
      ports_.client.produce(found->second.to, effect.lane, found->second.bytes, effect.not_after,
                            [this, ticket](const client::ProduceResult& result) { produced(ticket, result); });
}

void Bridge::produced(Ticket ticket, const client::ProduceResult& result) {
  const auto found = payloads_.find(ticket);
  const Instant now = ports_.timer.now();
  if (found != payloads_.end()) stuck_.produced(found->second.to, result.error, found->second.arrived, now);
  if (result.error == wire::ErrorCode::none) {
    metrics_.produced_ok.add();
    if (found != payloads_.end())
      metrics_.produce_nanoseconds.add(static_cast<std::uint64_t>((now - found->second.arrived).value()));
  } else {
    metrics_.produced_error.add();
    if (!result.message.empty()) LOG(debug, "produce: error {}: {}", wire::code(result.error), result.message);
  }
  feed(Produced{ticket, wire::code(result.error), generation_.for_agents(result.offset),
                generation_.for_agents(result.leader_epoch)});
}

void Bridge::perform(const AnswerBatch& effect) {
  sites_.answered(effect.answer);
  outbox_.add(effect.agent, effect.answer);
}

void Bridge::perform(const AnswerLook& effect) {
  const uplink::LookAnswer& answer = effect.answer;
  if (former_ && answer.from < generation_.first_offset() && is_retriable(answer.error))
    obstacles_.met("former", "agents wait for their last events to be looked up: check that former_brokers answer",
                   ports_.timer.now());
  outbox_.add(effect.agent, answer);
}

void Bridge::perform(const Released& effect) {
  const auto found = payloads_.find(effect.ticket);
  ASSERT(found != payloads_.end());
  if (effect.reason == Release::expired) ports_.client.cancel(found->second.token);
  payloads_.erase(found);
}

void Bridge::perform(const AskRange& effect) {
  reader_.ask(effect, [this](const RangeKnown& known) { feed(known); });
}
void Bridge::perform(const Read& effect) {
  reader_.read(effect, [this, topic = effect.topic](const RangeRead& read) {
    judge_look(topic, read.error);
    feed(read);
  });
}

void Bridge::perform(const PublishTopics& effect) {
  sites_.polled(ports_.timer.now(), ports_.wall(), effect.list);
  // A list that names a new topic without the erasure of the old one would let its events return.
  if (sites_.send_due() <= ports_.timer.now()) courier_.refresh_erasures();
}

Duration Bridge::spread() const { return milliseconds(fleet_.metrics().agents.value() * spread_ms_per_agent); }

void Bridge::tell_sites() {
  const Instant now = ports_.timer.now();
  if (std::max(sites_.send_due(), courier_.erasures_due()) > now) return;
  const bool sent =
      sites_.send(now, {ports_.wall(), spread(), &assemblies_, &courier_.erasures(), &courier_.deletions()},
                  [this](const std::string& agent, Bytes payload) {
                    return ports_.uplink.answer(uplink::ack_topic(agent), payload);
                  });
  sites_retry_at_ = sent ? Instant{} : now + no_place_pause;
}

void Bridge::perform(const Subscribe& effect) {
  for (const auto kind : shard_kinds) ports_.uplink.subscribe(filter(kind, effect.shard));
}
void Bridge::perform(const Unsubscribe& effect) {
  for (const auto kind : shard_kinds) ports_.uplink.unsubscribe(filter(kind, effect.shard));
}
void Bridge::perform(const Reconnect&) {
  LOG(warning, "this process was paused; starting a new MQTT session");
  ports_.uplink.reconnect();
}

}  // namespace edgelog::gateway
