// The ports of an agent: its log, its uplink, and its input from the site. Any call may be the last one of the process.
#include <algorithm>
#include <charconv>
#include <utility>

#include "common/record/crc32c.h"
#include "edge-agent/agent/run.h"
#include "tests/sim/edge/agent_node.h"
#include "tests/sim/edge/batch_bytes.h"

namespace edgelog::sim::edge {

using namespace agent;

namespace {

constexpr std::size_t event_bytes = 40;
constexpr std::size_t counted_bytes = 16;  // that the driver adds to an event's texts

// With the topic's Content: an event of `event_bytes`, and the fact's extra bytes.
std::string payload_of(const Fact& fact) {
  return fmt::format("{:0{}}", fact.id, event_bytes - counted_bytes) +
         std::string(static_cast<std::size_t>(fact.extra_bytes), ' ');
}

// The id that pieces of this batch carry.
uplink::AssemblyId assembly_id_of(Bytes batch, const record::BatchHeader& header) {
  return {static_cast<std::int32_t>(record::crc32c(batch)),
          static_cast<std::int32_t>(header.producer_id.value() ^ header.base_sequence.value())};
}

}  // namespace

// --- The site's messages ---------------------------------------------------------------------------------------------

bool AgentNode::deliver(std::uint64_t number, SiteMessage message) {
  const Fact& fact = *message.fact;
  facts_[fact.id] = message.fact;
  const std::string value = payload_of(fact);
  std::vector<agent::Content> contents;
  for (const std::string& topic : message.topics) contents.push_back({topic, {}, value, {}});
  const auto before = plan_.small_bound ? accounts() : std::map<std::string, std::int64_t>{};
  Outcome outcome = Outcome::blocked;
  drive([&](Driver& driver) {
    const Taking taking = driver.take(message.taken, contents);
    outcome = taking.outcome;
    judge_room(message, outcome, before);
    checker_.judged(index_, store_, fact, outcome, pending_.contains(fact.id));
    if (outcome == Outcome::taken) pending_[fact.id] += static_cast<int>(contents.size());
    if (outcome == Outcome::taken || outcome == Outcome::repeat || outcome == Outcome::dropped)
      awaited_.push_back({number, fact.id});
    // What comes together is settled together.
    if (outcome == Outcome::blocked || base_.random.chance(1, 2)) driver.settle();
  });
  if (outcome == Outcome::blocked || outcome == Outcome::later || outcome == Outcome::dropped)
    base_.injected(Fault::stream_full);
  base_.say("{}: message {} of device {} boot {} number {}: outcome {}", name_, fact.id, fact.device, fact.boot,
            fact.number, static_cast<int>(outcome));
  if (!driver_ || outcome == Outcome::blocked) return false;
  delivered_ = number;
  ask_durable();
  return true;
}

void AgentNode::deliver(std::uint64_t number, const DeviceSays& says) {
  base_.say("{}: {} boot {} says confirmed {} lost {}", name_, says.source.device, says.incarnation,
            says.confirmed_through, says.lost_through);
  drive([&](Driver& driver) { driver.device_says(says); });
  delivered_ = number;
  ask_durable();
}

void AgentNode::ask_durable() {
  base_.after(microseconds(50), [this, life = life_] {
    if (life != life_ || !driver_ || asked_ == delivered_) return;
    asked_ = delivered_;
    drive([this](Driver& driver) {
      if (plan_.senders_wait) driver.hurry();
      driver.when_durable(*this, asked_);
    });
  });
}

void AgentNode::durable(std::uint64_t number) {
  if (dies()) return;
  for (; !awaited_.empty() && awaited_.front().number <= number; awaited_.pop_front())
    checker_.acknowledged(index_, store_, awaited_.front().fact);
  site.acknowledged(number);
}

void AgentNode::confirm(std::string_view device, std::string_view incarnation, std::int64_t through) {
  if (!dies()) site.confirm({{"mqtt", std::string(device)}, std::string(incarnation), through});
}

void AgentNode::resume() {
  if (!dies()) site.resumed();
}

// --- The log ---------------------------------------------------------------------------------------------------------

void AgentNode::commit(CommitWork work, std::function<void(CommitDone)> done) {
  if (dies()) return;
  if (under_way_) return base_.fail(name_ + ": two transactions at once");
  under_way_ = UnderWay{std::move(work), std::move(done)};
  Duration wait = base_.between(microseconds(100), milliseconds(3));
  if (plan_.slow_disk && base_.chance(100)) wait = base_.between(milliseconds(10), seconds(3));
  base_.after(wait, [this, life = life_] {
    if (life == life_ && driver_ && under_way_) finish_commit();
  });
}

void AgentNode::finish_commit() {
  UnderWay now = std::move(*under_way_);
  under_way_.reset();
  CommitDone result;
  if (!healed_ && base_.chance(plan_.commit_fails)) {
    base_.injected(Fault::commit_failed);
    result.status = Error{Code::full, "the disk is full"};
  } else {
    apply(now.work, &result);
  }
  if (!base_.failure.empty()) return;
  result.work = std::move(now.work);
  const std::uint64_t before = core().counts().events_dropped;
  drive([&](Driver&) { now.done(std::move(result)); });
  judge_log_bound(before);
}

// What the driver hands in for the events that a transaction inserts.
Store::Payloads AgentNode::payloads(const CommitWork& work) const {
  Store::Payloads all;
  for (const auto& run : work.runs) {
    RunReader reader(run.events, run.base_time);
    EventView event;
    for (EventIndex at = run.first; reader.next(event); at = at + 1) {
      std::uint64_t id = 0;
      std::from_chars(event.value.data(), event.value.data() + event.value.size(), id);
      const auto fact = facts_.find(id);
      if (fact == facts_.end()) continue;
      all[{run.stream, at}] = {fact->second, event.timestamp, std::int32_t{event_bytes} + fact->second->extra_bytes};
    }
  }
  return all;
}

void AgentNode::apply(const CommitWork& work, CommitDone* done) {
  if (work.origin_form && !(plan_.old_first_agent && index_ == 0)) store_.origin_form = *work.origin_form;
  Store::Applied result = store_.apply(work.transaction, payloads(work));
  base_.say("{}: transaction of {} rows durable", name_, work.transaction.ops.size());
  if (!result.broken.empty()) return base_.fail("transaction: " + result.broken);
  checker_.applied(index_, branch_, store_, result);
  dropped_durable_ += checker_.dropped(result);
  if (!std::exchange(lost_, {}).empty())
    base_.check(Check::leaves_log_only_if_durable_or_named,
                std::any_of(result.gaps.begin(), result.gaps.end(), [](const Gap& gap) { return gap.stream == "*"; }),
                [&] { return name_ + ": its log was damaged, and no gap says so"; });
  for (const auto& durable : result.durable)
    if (const auto event = pending_.find(durable.fact->id); event != pending_.end() && --event->second == 0)
      pending_.erase(event);
  for (const Op& op : work.transaction.ops) {
    if (std::holds_alternative<DeleteSource>(op)) base_.injected(Fault::source_forgotten);
    if (std::holds_alternative<DeleteProducer>(op)) checker_.forgot_id();
  }
  if (done == nullptr) return;
  done->sealed_bytes = std::move(result.sealed_bytes);
  done->refills = std::move(result.refills);
  for (const Op& op : work.transaction.ops)
    if (const auto* put = std::get_if<PutBatch>(&op); put != nullptr && put->row.published)
      if (const auto* batch = store_.batch(put->row.stream, put->row.first))
        done->to_publish.push_back({put->row.stream, put->row.first, read_bytes(*batch)});
}

Buffer AgentNode::read_bytes(const Store::StoredBatch& batch) {
  Buffer bytes = bytes_of(*batch.content);
  if (const auto header = record::parse_header(bytes)) contents_[assembly_id_of(bytes, *header)] = batch.content;
  return bytes;
}

void AgentNode::read_batch(StreamId stream, EventIndex first, std::function<void(Result<Buffer>)> done) {
  if (dies()) return;
  const auto* batch = store_.batch_or_refill(stream, first);
  if (batch != nullptr && batch->row.damaged) return base_.fail(name_ + ": publishes a damaged batch");
  Result<Buffer> bytes =
      batch != nullptr ? Result<Buffer>(read_bytes(*batch)) : Error{Code::not_found, "no such batch"};
  base_.after(base_.between(microseconds(50), milliseconds(2)),
              [this, life = life_, done = std::move(done), bytes = std::move(bytes)] {
                if (life == life_) drive([&](Driver&) { done(bytes); });
              });
}

// --- The uplink ------------------------------------------------------------------------------------------------------

Status AgentNode::can_publish() {
  if (dies() || !connected_) return Error{Code::closed, "not connected"};
  if (in_flight_ < plan_.receive_maximum) return Ok{};
  base_.injected(Fault::uplink_full);
  return Error{Code::full, "no place in the send window"};
}

std::uint64_t AgentNode::send_up(std::size_t bytes, bool is_batch, std::function<void()> arrive) {
  if (is_batch) {
    base_.check(Check::bound_is_kept, handed_ < config_.handed_max,
                [&] { return fmt::format("{}: {} batches are on their way to the MQTT server", name_, handed_ + 1); });
    ++handed_;
  }
  ++in_flight_;
  ++messages_;
  const std::uint64_t ticket = ++last_ticket_;
  const auto puback = [this, session = session_, life = life_, is_batch, ticket] {
    if (life != life_ || session != session_ || !driver_) return;
    --in_flight_;
    if (is_batch) --handed_;
    drive([&](Driver& driver) { driver.handed_over(ticket); });
  };
  link_.up(bytes, [this, arrive = std::move(arrive), puback] {
    arrive();
    if (plan_.link.is_thin()) return link_.down(0, puback);
    base_.after(base_.between(microseconds(300), milliseconds(30)), puback);
  });
  return ticket;
}

Result<std::uint64_t> AgentNode::publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                         bool) {
  TRY(can_publish());
  const auto address = uplink::parse_up_topic(topic);
  const auto message = address ? message_of(*address, payload, PartitionIndex{partition.value_or(-1)}) : std::nullopt;
  if (!message) {
    base_.fail(name_ + " publishes what no gateway can read");
    return Error{Code::closed, "the seed has failed"};
  }
  return send_up(payload.size(), message->content && !message->content->fence,
                 [this, sent = *message] { cloud_.publish_up(sent); });
}

Result<std::uint64_t> AgentNode::announce(const std::string& topic, Bytes payload, const uplink::Properties& properties,
                                          bool retain) {
  TRY(can_publish());
  base_.say("{}: publishes to {}", name_, topic);
  const FleetMessage message{retain ? FleetMessage::Kind::online : FleetMessage::Kind::heartbeat, name_,
                             Buffer(payload.begin(), payload.end()), properties};
  return send_up(payload.size(), false, [this, message] { cloud_.publish_fleet(message); });
}

std::optional<UpMessage> AgentNode::message_of(const uplink::UpAddress& address, Bytes payload,
                                               PartitionIndex partition) {
  if (const auto piece = address.look ? uplink::piece_in(payload) : std::nullopt) {
    base_.injected(Fault::piece_sent);
    base_.say("{}: a piece of {} bytes at {} of {}", name_, piece->bytes.size(), piece->offset, piece->total);
    UpMessage message = batch_message(address.topic, piece->partition, contents_.at(piece->id));
    link_checker_.sent(*message.content, piece->bytes.size());
    message.piece.assign(payload.begin(), payload.end());
    return message;
  }
  if (address.look) return look_message(address.topic, payload);
  const auto header = record::parse_header(payload);
  if (!header) return std::nullopt;
  if (header->producer_epoch == uplink::fence_epoch) return fence_message(address.topic, partition, *header);
  const ContentPtr& content = contents_.at(assembly_id_of(payload, *header));
  link_checker_.sent(*content, payload.size());
  return batch_message(address.topic, partition, content);
}

std::optional<UpMessage> AgentNode::look_message(const std::string& topic, Bytes payload) {
  uplink::LookRequest request;
  if (!uplink::decode(payload, request)) return std::nullopt;
  if (!request.check_only) checker_.looking(index_, topic);
  base_.say("{}: {} looks ({}{}) from {}", name_, topic, request.look_id, request.check_only ? ", check" : "",
            request.from.value());
  return UpMessage{name_, topic, request.partition, nullptr, request, branch_, base_.now};
}

UpMessage AgentNode::fence_message(const std::string& topic, PartitionIndex partition,
                                   const record::BatchHeader& header) {
  recovered_topics_.insert(topic);
  checker_.fencing(index_, topic, header.producer_id);
  base_.say("{}: {} fences {:08x}", name_, topic, short_id(header.producer_id));
  auto content = std::make_shared<Content>();
  content->producer = header.producer_id;
  content->epoch = uplink::fence_epoch;
  content->fence = true;
  content->bytes = 90;
  content->crc = static_cast<std::uint32_t>(++fence_count_);
  content->records.push_back({header.producer_id, EventIndex{-1}, WallMillis{header.base_timestamp}, false, nullptr});
  return {name_, topic, partition, content, std::nullopt, branch_, base_.now};
}

// On a thin link the other streams get their share between the doors, and the doors' delay is checked instead.
UpMessage AgentNode::batch_message(const std::string& topic, PartitionIndex partition, const ContentPtr& content) {
  base_.check(Check::priority_first, topic != "doors" || !low_published_ || plan_.link.is_thin(),
              [&] { return name_ + ": doors behind others"; });
  low_published_ = low_published_ || topic != "doors";
  const StreamRow* stream = store_.stream(topic);
  const EventIndex first = content->records.front().index;
  const auto* stored = stream != nullptr ? store_.batch(stream->id, first) : nullptr;
  base_.say("{}: {} publishes {:08x} sequence {} events {}..{}", name_, topic, short_id(content->producer),
            content->first.value(), first.value(), content->records.back().index.value());
  // While its bytes were read it may have been acknowledged: then a copy goes out that nobody needs.
  if (stored != nullptr && stored->content == content) {
    checker_.published(index_, branch_, store_, {topic, partition, stored->row}, *content);
    check_id(content->producer);
  }
  return {name_, topic, partition, content, std::nullopt, branch_, base_.now};
}

}  // namespace edgelog::sim::edge
