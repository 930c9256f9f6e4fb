#include "cloud-broker/server/group_service.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/controller/deleted.h"
#include "cloud-broker/group/hole_note.h"
#include "cloud-broker/partition/leaps.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

using group::At;
using wire::ErrorCode;

namespace {
constexpr std::size_t tombstones_bytes = 1 << 20;  // of one batch
constexpr std::size_t record_overhead_bytes = 100;
// K27. A broker that is cut off from the controller takes its metadata for current until its pings time out.
constexpr Duration unnoticed_lag_max = seconds(5);
constexpr Duration orphan_check_pause = seconds(1);

ErrorCode coordinator_error(CommitResult result) {
  switch (result) {
    case CommitResult::committed: return ErrorCode::none;
    case CommitResult::removed: return ErrorCode::coordinator_not_available;
    case CommitResult::deposed:
    case CommitResult::alone: break;
  }
  return ErrorCode::not_coordinator;
}
}  // namespace

std::int32_t group_partition(const std::string& group, std::int32_t count) {
  std::uint32_t hash = 0;
  for (const char c : group) hash = hash * 31 + static_cast<unsigned char>(c);
  return static_cast<std::int32_t>(hash & 0x7fffffffU) % count;
}

GroupService::GroupService(Store& store, CommitWaits& waits, InternalLog& log, Controller& controller,
                           MetadataLog& metadata, BrokerMetrics& metrics, Prng& prng, group::Settings settings,
                           Leads leads)
    : store_(store),
      waits_(waits),
      log_(log),
      controller_(controller),
      metadata_(metadata),
      metrics_(metrics),
      prng_(prng),
      settings_(settings),
      leads_(std::move(leads)),
      host_(log, offsets_topic, host_events()) {}

CoordinatorHost::Events GroupService::host_events() {
  return {[this](std::size_t index) {
            Shard& shard = shards_[index];
            shard.loading = std::make_unique<group::Coordinator>(settings_, prng_.next());
            if (const auto* const leap = last_leap(shard.partition->epochs())) shard.restored_before = leap->start;
          },
          [this](std::size_t index, const ReplayedRecord& record) { return replay(index, record); },
          [this](std::size_t index) { loaded(index); }, [this](std::size_t index) { unload(index); }};
}

void GroupService::start(At at) {
  leading_changed(at);
  while (load_some(at)) {  // a broker in a cluster leads nothing yet
  }
  if (!leads_) remove_orphans(at);  // K26
}

// A controller sees its own decision before it is committed. If it is deposed first, the topic is created again, with
// another id and perhaps another number of partitions.
void GroupService::open(const Topic& topic) {
  for (std::size_t index = 0; index < shards_.size(); ++index) host_.lead(index, nullptr, std::nullopt);
  topic_id_ = topic.id;
  shards_.resize(static_cast<std::size_t>(topic.partitions));
  host_.open(shards_.size());
}

void GroupService::leading_changed(At at) {
  at_ = at;
  const Topic* const topic = controller_.find(offsets_topic);
  if (topic == nullptr) return;
  if (topic->id != topic_id_) open(*topic);
  for (std::size_t index = 0; index < shards_.size(); ++index) {
    const PartitionId id{topic->id, PartitionIndex{static_cast<std::int32_t>(index)}};
    shards_[index].partition = store_.find(id);  // in a cluster it may come later than the topic, or never
    host_.lead(index, shards_[index].partition, leads_ ? leads_(id) : std::optional(LeaderEpoch{0}));
  }
}

bool GroupService::load_some(At at) {
  at_ = at;
  return host_.load_some();
}

Status GroupService::replay(std::size_t index, const ReplayedRecord& replayed) {
  if (replayed.marker) {
    shards_[index].loading->end_transaction(replayed.producer, replayed.marker->commit);
    return Ok{};
  }
  if (group::is_hole_key(replayed.key)) return Ok{};
  const char* why = "";
  // Like Kafka, skip records that only a newer coordinator understands.
  auto record = group::decode(replayed.key, replayed.value, why);
  if (!record) {
    LOG(warning, "{}-{}: skipping a record: {}", offsets_topic, index, why);
    return Ok{};
  }
  if (auto* const offset = std::get_if<group::OffsetRecord>(&*record); offset != nullptr && offset->value)
    offset->value->topic_id = replayed.topic_id;
  if (replayed.offset < shards_[index].restored_before) note_restored(shards_[index], *record);
  shards_[index].loading->replay(*record, replayed.producer);
  return Ok{};
}

void GroupService::loaded(std::size_t index) {
  Shard& shard = shards_[index];
  shard.coordinator = std::move(shard.loading);
  shard.coordinator->loaded(at_);
  shard.check_at = at_.now;
  shard.informed_at = leads_ ? at_.now + unnoticed_lag_max : at_.now;
}

bool GroupService::orphaned(const std::string& topic, const Uuid& topic_id) const {
  const Topic* const known = controller_.find(topic);
  return known == nullptr || (topic_id != Uuid{} && topic_id != known->id);
}

// A topic's deletion is durable before that of its offsets: the coordinator may have ended in between, or there was
// none. Offsets without an id cannot wait, because they would pass to the next topic of that name.
void GroupService::remove_orphans(At at) {
  for (Shard& shard : shards_) {
    if (at.now < shard.check_at) continue;
    shard.check_at = never;
    for (const auto& [name, id] : shard.coordinator->topics()) {
      if (!orphaned(name, id)) continue;
      shard.check_at = at.now + orphan_check_pause;  // an open transaction may keep some
      if (may_be_undeleted(controller_, name, id) || continue_undeleted(at, shard, name, id)) continue;
      if (id == Uuid{} || at.now >= shard.informed_at) remove_offsets(at, shard, name, id);
    }
  }
}

bool GroupService::in_doubt(const group::OffsetKey& key, const group::CommittedOffset& offset) {
  Shard& shard = shard_of(key.group);
  const auto unchecked = shard.unchecked.find(key);
  if (unchecked != shard.unchecked.end() && unchecked->second.rejects(offset)) return true;
  if (controller_.find(key.topic) == nullptr || !orphaned(key.topic, offset.topic_id)) return false;
  if (shard.check_at == never) shard.check_at = Instant{};
  return true;
}

void GroupService::add_topic_ids(group::Effects& effects) const {
  for (group::Record& record : effects.records) {
    auto* const offset = std::get_if<group::OffsetRecord>(&record);
    if (offset == nullptr || !offset->value) continue;
    if (const Topic* const topic = controller_.find(offset->key.topic)) offset->value->topic_id = topic->id;
  }
}

// Members that wait for a join or a sync ask the next coordinator.
void GroupService::unload(std::size_t index) {
  Shard& shard = shards_[index];
  shard = {shard.partition};
  std::vector<group::Answer> answers;
  for (const auto& [token, waiting] : waiting_) {
    if (waiting.shard != index) continue;
    if (std::holds_alternative<JoinDone>(waiting.done))
      answers.push_back({token, group::JoinResponse{}});
    else
      answers.push_back({token, group::SyncResponse{}});
  }
  deliver(std::move(answers), ErrorCode::not_coordinator);
}

bool GroupService::ready() const {
  const Topic* const topic = controller_.find(offsets_topic);
  return topic != nullptr && topic->id == topic_id_;
}

void GroupService::when_ready(At at, std::function<void(bool)> done) {
  if (ready()) return done(true);
  metadata_.perform(controller_.create_offsets_topic(metadata_.fresh_id()), at.wall, [](ErrorCode, std::string) {});
  // Its records are appended after the topic's own, so nothing has to wait for that one.
  start(at);
  done(ready());
}

std::size_t GroupService::number_of(const std::string& group) const {
  ASSERT(!shards_.empty());
  return static_cast<std::size_t>(group_partition(group, static_cast<std::int32_t>(shards_.size())));
}

GroupService::Shard& GroupService::shard_of(const std::string& group) {
  Shard& shard = shards_[number_of(group)];
  ASSERT(shard.coordinator);  // callers ask refusal() first
  return shard;
}

PartitionId GroupService::partition_of(const std::string& group) const {
  return {topic_id_, PartitionIndex{static_cast<std::int32_t>(number_of(group))}};
}

ErrorCode GroupService::refusal(const std::string& group) const {
  if (!ready()) return ErrorCode::not_coordinator;
  return host_.refusal(number_of(group));
}

void GroupService::join(At at, const group::JoinRequest& request, group::TopicDirectory& topics, JoinDone done) {
  const group::Token token{next_token_++};
  waiting_.emplace(token, Waiting{number_of(request.group), std::move(done)});
  Shard& shard = shard_of(request.group);
  group::Effects effects;
  shard.coordinator->join(at, token, request, topics, effects);
  carry_out(at, shard, std::move(effects), [](ErrorCode) {});
}

void GroupService::sync(At at, const group::SyncRequest& request, const group::TopicDirectory& topics, SyncDone done) {
  const group::Token token{next_token_++};
  waiting_.emplace(token, Waiting{number_of(request.group), std::move(done)});
  Shard& shard = shard_of(request.group);
  group::Effects effects;
  shard.coordinator->sync(at, token, request, topics, effects);
  carry_out(at, shard, std::move(effects), [](ErrorCode) {});
}

ErrorCode GroupService::heartbeat(At at, const std::string& group, const group::Who& who) {
  return shard_of(group).coordinator->heartbeat(at, group, who);
}

// Appends, replays, and holds the answers.
void GroupService::carry_out(At at, Shard& shard, group::Effects effects, std::function<void(ErrorCode)> done) {
  metrics_.group_steps.add();
  Offset commit_at = shard.partition->end();
  ErrorCode error = ErrorCode::none;
  add_topic_ids(effects);
  if (!effects.records.empty()) error = append(at, shard, effects, commit_at);
  for (const group::Record& record : effects.records) {
    // A step that the log refused has not happened. The exception is that the last member of a classic group has left,
    // which is one record alone. Beside other records, it hands the members over to the consumer protocol.
    const auto* const about = std::get_if<group::GroupRecord>(&record);
    const bool empties =
        effects.records.size() == 1 && about != nullptr && about->value && about->value->members.empty();
    if (error == ErrorCode::none || empties) shard.coordinator->replay(record, effects.producer);
  }
  auto answers = std::make_shared<std::vector<group::Answer>>(std::move(effects.answers));
  const auto finish = [this, answers, refused = error, done = std::move(done)](CommitResult result) {
    const ErrorCode outcome = refused != ErrorCode::none ? refused : coordinator_error(result);
    done(outcome);
    deliver(std::move(*answers), outcome);
  };
  if (error != ErrorCode::none) return finish(CommitResult::committed);
  waits_.when(*shard.partition, commit_at, finish);
}

ErrorCode GroupService::append(At at, Shard& shard, const group::Effects& effects, Offset& commit_at) {
  std::vector<LogRecord> records;
  records.reserve(effects.records.size());
  for (const group::Record& record : effects.records) {
    group::EncodedRecord encoded = group::encode(record);
    records.push_back({std::move(encoded.key), std::move(encoded.value)});
    if (const auto* const offset = std::get_if<group::OffsetRecord>(&record); offset != nullptr && offset->value)
      records.back().topic_id = offset->value->topic_id;
  }
  const AppendResult result = log_.append(*shard.partition, records, at.wall, effects.producer, effects.producer_epoch);
  commit_at = result.commit_at;
  return result.error == 0 ? ErrorCode::none : ErrorCode::coordinator_not_available;
}

void GroupService::deliver(std::vector<group::Answer> answers, ErrorCode error) {
  for (group::Answer& answer : answers) {
    auto node = waiting_.extract(answer.token);
    if (node.empty()) continue;  // answered when the coordinator was unloaded
    if (auto* join = std::get_if<group::JoinResponse>(&answer.response)) {
      if (error != ErrorCode::none) join->error = error;
      std::get<JoinDone>(node.mapped().done)(*join);
    } else {
      auto& sync = std::get<group::SyncResponse>(answer.response);
      if (error != ErrorCode::none) sync.error = error;
      std::get<SyncDone>(node.mapped().done)(sync);
    }
  }
}

void GroupService::read(const std::string& group, const std::function<void(const group::Coordinator&)>& look,
                        std::function<void(ErrorCode)> done) {
  Shard& shard = shard_of(group);
  look(*shard.coordinator);
  waits_.when(*shard.partition, shard.partition->end(),
              [done = std::move(done)](CommitResult result) { done(coordinator_error(result)); });
}

group::Coordinator* GroupService::coordinator(PartitionIndex index) {
  const auto number = static_cast<std::size_t>(index.value());
  return number < shards_.size() ? shards_[number].coordinator.get() : nullptr;
}

std::vector<const group::Coordinator*> GroupService::coordinators() const {
  std::vector<const group::Coordinator*> all;
  for (const Shard& shard : shards_)
    if (shard.coordinator) all.push_back(shard.coordinator.get());
  return all;
}

std::vector<const Partition*> GroupService::partitions() const {
  std::vector<const Partition*> all;
  for (const Shard& shard : shards_)
    if (shard.coordinator) all.push_back(shard.partition);
  return all;
}

void GroupService::topic_removed(At at, const Topic& topic) {
  for (Shard& shard : shards_) {
    if (!shard.coordinator) continue;
    if (may_be_undeleted(controller_, topic.name, topic.id))
      shard.check_at = at.now;  // They stay for as long as the topic's events do.
    else
      remove_offsets(at, shard, topic.name, topic.id);
    remove_offsets(at, shard, topic.name, Uuid{});  // written by an earlier release
  }
}

void GroupService::remove_offsets(At at, Shard& shard, const std::string& topic, const Uuid& topic_id) {
  group::Effects effects;
  shard.coordinator->topic_removed(topic, topic_id, effects);
  for (const group::Record& record : effects.records) {
    shard.coordinator->replay(record);
    shard.unwritten.push_back(std::get<group::OffsetRecord>(record));
  }
  if (!effects.records.empty()) write_tombstones(at, shard);
}

Remains GroupService::remains_of(const std::string& topic) const {
  Remains all = Remains::nothing;
  for (const Shard& shard : shards_) {
    if (std::any_of(shard.unwritten.begin(), shard.unwritten.end(),
                    [&](const group::OffsetRecord& record) { return record.key.topic == topic; }))
      return Remains::unwritten;
    const auto written = shard.written.find(topic);
    if (written != shard.written.end() && written->second > shard.partition->committed()) all = Remains::on_their_way;
  }
  return all;
}

// In batches that any partition takes, however many offsets there were.
void GroupService::write_tombstones(At at, Shard& shard) {
  std::erase_if(shard.written, [&](const auto& each) { return each.second <= shard.partition->committed(); });
  while (!shard.unwritten.empty()) {
    group::Effects effects;
    std::size_t bytes = 0;
    auto next = shard.unwritten.begin();
    for (; next != shard.unwritten.end() && bytes < tombstones_bytes; ++next) {
      bytes += next->key.group.size() + next->key.topic.size() + record_overhead_bytes;
      effects.records.emplace_back(*next);
    }
    Offset commit_at;
    if (append(at, shard, effects, commit_at) != ErrorCode::none) {
      shard.write_again = at.now + seconds(1);
      return;
    }
    for (auto each = shard.unwritten.begin(); each != next; ++each) shard.written[each->key.topic] = commit_at;
    shard.unwritten.erase(shard.unwritten.begin(), next);
  }
}

void GroupService::tick(At at) {
  for (Shard& shard : shards_) {
    if (!shard.coordinator) continue;
    if (!shard.unwritten.empty() && shard.write_again <= at.now) write_tombstones(at, shard);
    if (shard.coordinator->deadline() > at.now) continue;
    group::Effects effects;
    shard.coordinator->expire(at, effects);
    carry_out(at, shard, std::move(effects), [](ErrorCode) {});
  }
}

void GroupService::count() {
  if (counted_at_ == metrics_.group_steps.value()) return;
  counted_at_ = metrics_.group_steps.value();
  metrics_.groups.set(static_cast<std::int64_t>(groups()));
  metrics_.members.set(static_cast<std::int64_t>(members()));
}

Instant GroupService::deadline() const {
  Instant first = never;
  for (const Shard& shard : shards_) {
    if (!shard.coordinator) continue;
    first = std::min(first, shard.coordinator->deadline());
    if (!shard.unwritten.empty()) first = std::min(first, shard.write_again);
  }
  return first;
}

std::size_t GroupService::groups() const {
  std::size_t sum = 0;
  for (const group::Coordinator* const each : coordinators()) sum += each->groups();
  return sum;
}

std::size_t GroupService::members() const {
  std::size_t sum = 0;
  for (const group::Coordinator* const each : coordinators()) sum += each->members();
  return sum;
}

}  // namespace edgelog::broker
