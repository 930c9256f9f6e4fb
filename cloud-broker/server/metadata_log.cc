#include "cloud-broker/server/metadata_log.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/server/topic_settings.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
constexpr std::size_t postponed_max = 1'000;
constexpr int removals_per_turn = 32;  // a third of a millisecond

// Compacted, so that it holds what is, not what was. But for a year it remembers that a topic was deleted: a broker
// that is started from an old disk or a backup would bring it back.
TopicSettings metadata_settings() {
  TopicSettings settings = settings_of({{"cleanup.policy", "compact"},
                                        {"delete.retention.ms", "31536000000"},
                                        {"segment.bytes", "16777216"},
                                        {"max.message.bytes", "16777216"}});
  settings.uses_reserve = true;
  return settings;
}

std::string unwritten_text(const Store& store) {
  return store.full()
             ? "The cluster metadata could not be written: the disk is full, and its reserve is used up. Free a "
               "few megabytes there."
             : "The cluster metadata could not be written.";
}
}  // namespace

MetadataLog::MetadataLog(Store& store, CommitWaits& waits, InternalLog& log, Controller& controller, Prng& prng,
                         Removed removed, RemainsOf remains_of)
    : store_(store),
      waits_(waits),
      log_(log),
      controller_(controller),
      prng_(prng),
      removed_(std::move(removed)),
      remains_of_(std::move(remains_of)) {}

Uuid MetadataLog::fresh_id() {
  Uuid id;
  store_big(id.data(), (prng_.next() & ~0xf000ULL) | 0x4000ULL);
  store_big(id.data() + sizeof(std::uint64_t), (prng_.next() & ~(3ULL << 62)) | (2ULL << 62));
  return id;
}

Status MetadataLog::start(WallMillis) {
  const PartitionId id{metadata_topic_id, PartitionIndex{0}};
  partition_ = store_.find(id);
  if (partition_ == nullptr) {
    // Data without metadata is not ours to tidy up.
    if (!store_.all().empty())
      return Error{Code::corrupt, "the data directory holds partitions but no cluster metadata"};
    auto made = store_.create(id, metadata_settings());
    if (!made) return std::move(made).error();
    partition_ = *made;
  }
  partition_->set_settings(
      metadata_settings());  // settings are not kept with a partition; it would be retained for days
  if (replicas_ && !partition_->damage().empty()) return Ok{};  // the others have it
  if (!partition_->damage().empty()) return Error{Code::corrupt, "cluster metadata: " + partition_->damage()};
  if (replicas_) {
    applied_ = partition_->log_start();
    catch_up();
    if (unsupported_) return *unsupported_;
    return Ok{};
  }
  // Compaction leaves the beginning where it is: what begins later has lost topics, and their data would be removed.
  if (partition_->log_start() > Offset{0}) return Error{Code::corrupt, "cluster metadata: its beginning is missing"};
  TRY(log_.replay(*partition_, [this](const ReplayedRecord& each) -> Status {
    const auto record = decode_metadata(each.key, each.value);
    if (!record) return Error{Code::unsupported, "cluster metadata: a record of an unknown kind or version"};
    controller_.replay(*record);
    return Ok{};
  }));
  controller_.loaded();
  return align_store();
}

Status MetadataLog::take(const ReplayedRecord& replayed, std::set<std::string>& changed) {
  const auto record = decode_metadata(replayed.key, replayed.value);
  if (!record) return Error{Code::unsupported, "cluster metadata: a record of an unknown kind or version"};
  if (const auto* topic = std::get_if<TopicRecord>(&*record)) {
    const Topic* const known = controller_.find(topic->name);
    const bool deletes = known != nullptr && (!topic->value || topic->value->id != known->id);
    if (deletes && replayed.offset >= carried_out_) to_remove_.push_back(*known);
    carried_out_ = std::max(carried_out_, replayed.offset + 1);
    changed.insert(topic->name);
  }
  controller_.replay(*record);
  return Ok{};
}

// Takes over what is committed, and then does what it asks for: of a topic that came and went, nothing is made.
void MetadataLog::catch_up() {
  std::set<std::string> changed;
  while (applied_ < partition_->committed()) {
    const auto next = log_.replay_some(*partition_, applied_, partition_->committed(),
                                       [&](const ReplayedRecord& each) { return take(each, changed); });
    if (!next) {
      if (next.error().code == Code::unsupported) unsupported_ = next.error();
      LOG(error, "{}; changes of topics have no effect on this broker", next.error().what);
      break;
    }
    applied_ = *next;
  }
  for (const std::string& name : changed) {
    const Topic* const topic = controller_.find(name);
    if (topic == nullptr) continue;
    if (const Status made = carry_out(name, *topic); !made)
      LOG(error, "topic {}: this broker's replicas could not be created: {}; trying again", name, made.error().what);
  }
}

// Brings this broker's copies in line with what is committed.
Status MetadataLog::carry_out(const std::string& name, const TopicRecord::Value& committed) {
  const Topic topic{committed, name};
  Status made = create_partitions(topic, 0);
  if (!made) to_make_.insert(name);
  apply_settings(topic);
  for (const auto& [index, move] : committed.moves) {
    const PartitionId id{committed.id, index};
    Partition* const partition = store_.find(id);
    if (partition == nullptr || replicas_->keeps(topic, index)) continue;
    // Until it is deleted it takes part: it may still vote, or even lead.
    opened_.insert(id);
    replicas_->opened(topic, *partition);
    to_drop_.insert(id);
  }
  return made;
}

void MetadataLog::drop_copies() {
  for (const PartitionId& id : std::exchange(to_renew_, {})) {
    const Topic* const topic = controller_.find(id.topic);
    if (topic == nullptr || store_.find(id) == nullptr) continue;
    LOG(info, "{}-{}: copying it anew: others have compacted what this broker missed", topic->name, id.index.value());
    drop_copy(id);
    to_make_.insert(topic->name);
  }
  if (to_drop_.empty() || (!leading_ && applied_ < partition_->committed())) return;
  for (const PartitionId& id : std::exchange(to_drop_, {})) {
    const Topic* const topic = controller_.find(id.topic);
    if (topic == nullptr || store_.find(id) == nullptr || replicas_->keeps(*topic, id.index)) continue;
    if (!replicas_->may_drop(id)) {
      to_drop_.insert(id);
      continue;
    }
    LOG(info, "{}-{}: moved to other brokers; deleting this broker's copy", topic->name, id.index.value());
    drop_copy(id);
  }
}

void MetadataLog::drop_copy(const PartitionId& partition) {
  waits_.removed(partition);
  opened_.erase(partition);
  replicas_->dropping(partition);
  store_.remove(partition);
  replicas_->dropped();
}

void MetadataLog::settled(const std::vector<Settled>& reports, WallMillis wall) {
  if (!leading_) return;
  for (const TopicRecord& record : controller_.settle(reports))
    write_replicated(record, wall, [name = record.name](ErrorCode error, const std::string&) {
      if (error == ErrorCode::none) LOG(info, "topic {}: partitions have moved", name);
    });
}

void MetadataLog::advanced() {
  if (replicas_ && !leading_) catch_up();
}

void MetadataLog::lead(bool leads) {
  if (leads == leading_) return;
  if (!leads) {
    // What it had decided may never be committed.
    leading_ = false;
    controller_ = Controller(controller_.settings());
    uncommitted_.clear();
    brokers_changed_at_ = Offset{0};
    leaving_.clear();
    applied_ = partition_->log_start();
    for (Postponed& each : std::exchange(postponed_, {})) each.done(ErrorCode::not_controller, {});
  }
  catch_up();
  controller_.loaded();
  leading_ = to_place_ = leads;
}

Status MetadataLog::align_store() {
  std::vector<PartitionId> unknown;
  for (const Partition* partition : store_.all()) {
    const PartitionId& id = partition->id();
    if (id.topic == metadata_topic_id) continue;
    const Topic* topic = controller_.find(id.topic);
    if (topic == nullptr || id.index.value() >= topic->partitions) unknown.push_back(id);
  }
  for (const PartitionId& id : unknown) store_.remove(id);
  for (const auto& [name, topic] : controller_.topics()) {
    TRY(create_partitions(topic, 0));
    const TopicSettings settings = settings_of(topic.config);
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      store_.find({topic.id, PartitionIndex{index}})->set_settings(settings);
    }
  }
  return Ok{};
}

Status MetadataLog::create_partitions(const Topic& topic, std::int32_t from) {
  const TopicSettings settings = settings_of(topic.config);
  for (std::int32_t index = from; index < topic.partitions; ++index) {
    const PartitionId id{topic.id, PartitionIndex{index}};
    if (replicas_ && !replicas_->keeps(topic, id.index)) continue;
    Partition* partition = store_.find(id);
    if (partition != nullptr && replicas_ && !opened_.contains(id) && founded_in_vain(topic, *partition)) {
      store_.remove(id);
      partition = nullptr;
    }
    if (partition == nullptr) {
      auto made = store_.create(id, settings);
      if (!made && replicas_) {  // the others have theirs
        if (made.error().code != Code::exists) return std::move(made).error();
        to_make_.insert(topic.name);  // an earlier copy is still being deleted
        continue;
      }
      if (!made) {
        Topic partial = topic;
        partial.partitions = index;
        remove_partitions(partial, from);
        return std::move(made).error();
      }
      partition = *made;
    }
    if (!replicas_) continue;
    opened_.insert(id);
    replicas_->opened(topic, *partition);
  }
  return Ok{};
}

void MetadataLog::remove_partitions(const Topic& topic, std::int32_t from) {
  for (std::int32_t index = from; index < topic.partitions; ++index)
    remove_partition({topic.id, PartitionIndex{index}});
}

void MetadataLog::remove_partition(const PartitionId& id) {
  waits_.removed(id);
  if (replicas_ && opened_.erase(id) > 0) replicas_->removing(id);
  store_.remove(id);
}

bool MetadataLog::remove_some() {
  for (int count = 0; count < removals_per_turn && !deleted_.empty() && !stopped_; ++count) {
    auto& [topic, left] = deleted_.front();
    remove_partition({topic, PartitionIndex{--left}});
    if (left == 0) deleted_.pop_front();
  }
  return !deleted_.empty() && !stopped_;
}

ErrorCode MetadataLog::append(const MetadataRecord& record, WallMillis wall, Offset& commit_at) {
  EncodedMetadata encoded = encode(record);
  const std::vector<LogRecord> records{{std::move(encoded.key), std::move(encoded.value)}};
  const AppendResult result = log_.append(*partition_, records, wall);
  if (result.error != 0) return static_cast<ErrorCode>(result.error);
  commit_at = result.commit_at;
  return ErrorCode::none;
}

void MetadataLog::perform(MetadataDecision decision, WallMillis wall, Done done) {
  if (decision.error != ErrorCode::none || !decision.record) {
    // It was read from what may not be durable yet: that a topic is gone, or is there already.
    waits_.when(
        *partition_, partition_->end(),
        [error = decision.error, message = std::move(decision.message), done = std::move(done)](CommitResult result) {
          if (result != CommitResult::committed) return done(ErrorCode::not_controller, {});
          done(error, message);
        });
    return;
  }
  const auto& record = std::get<TopicRecord>(*decision.record);
  if (!record.value || controller_.find(record.name) != nullptr) return write(record, wall, std::move(done));
  switch (remains(record.name)) {
    case Remains::nothing: return write(record, wall, std::move(done));
    case Remains::on_their_way: return postpone(record, std::move(done));
    case Remains::unwritten:
      return done(ErrorCode::kafka_storage_error, "What belonged to an earlier topic of this name is not removed yet.");
  }
}

void MetadataLog::postpone(const TopicRecord& record, Done done) {
  if (postponed_.size() >= postponed_max)
    return done(ErrorCode::request_timed_out, "An earlier topic of this name is being deleted.");
  postponed_.push_back({record, std::move(done)});
}

void MetadataLog::write(const TopicRecord& record, WallMillis wall, Done done) {
  if (replicas_) return write_replicated(record, wall, std::move(done));
  const Topic* known = controller_.find(record.name);
  const std::int32_t had = known != nullptr ? known->partitions : 0;
  const Topic before = known != nullptr ? *known : Topic{{}, record.name};
  Topic after = before;
  if (record.value) {
    after = {*record.value, record.name};
    // Before the record, so that the topic is never visible without its partitions.
    if (Status made = create_partitions(after, had); !made) {
      LOG(warning, "create topic {}: {}", record.name, made.error().what);
      return done(ErrorCode::kafka_storage_error, made.error().what);
    }
  }
  Offset commit_at;
  if (const ErrorCode error = append(record, wall, commit_at); error != ErrorCode::none) {
    if (record.value) remove_partitions(after, had);
    return done(error, unwritten_text(store_));
  }
  controller_.replay(record);
  const bool changes = record.value && known != nullptr, removes = !record.value;
  if (removes) leaving_.insert(record.name);
  uncommitted_[record.name] = commit_at;
  waits_.when(*partition_, commit_at, [=, this, done = std::move(done)](CommitResult result) {
    std::erase_if(uncommitted_, [&](const auto& each) { return each.second <= commit_at; });
    // Whether it takes effect is for the next controller's log to say: nothing may be deleted for it here.
    if (result != CommitResult::committed) return done(ErrorCode::not_controller, {});
    if (changes) apply_settings(after);  // not before: what retention then takes does not come back
    if (removes) to_remove_.push_back(before);
    done(ErrorCode::none, {});
  });
}

bool MetadataLog::votes(NodeId node) const {
  const auto epochs = partition_->epochs();
  if (epochs.empty() || epochs.back().voters.empty()) return node == store_.identity().node;
  return std::ranges::count(epochs.back().voters, node) > 0;
}

// C5. A broker that joins cannot know whether it replaces one that has voted, so it elects nobody in a partition that
// is older than its membership. The only member of a growing cluster therefore begins new partitions by itself, and the
// others copy them like its older ones. The marker is durable before the record is.
Refusal MetadataLog::provide_voters(TopicRecord::Value& topic, std::int32_t from) {
  const NodeId self = store_.identity().node;
  const auto added =
      std::span(topic.replicas).subspan(std::min<std::size_t>(static_cast<std::size_t>(from), topic.replicas.size()));
  const auto can_elect = [this](const std::vector<NodeId>& replicas) {
    return 2 * std::ranges::count_if(replicas, [this](NodeId node) { return votes(node); }) > std::ssize(replicas);
  };
  if (std::ranges::all_of(added, can_elect)) return {};
  const bool lone =
      std::ranges::none_of(controller_.settings().nodes, [&](NodeId node) { return node != self && votes(node); });
  if (!lone ||
      std::ranges::any_of(added, [self](const auto& replicas) { return std::ranges::count(replicas, self) == 0; }))
    return {ErrorCode::leader_not_available,
            "Most brokers of the new partitions have not joined the cluster yet. Try again when they have."};
  for (std::int32_t index = from; index < topic.partitions; ++index) {
    const PartitionId id{topic.id, PartitionIndex{index}};
    Result<Partition*> partition = store_.find(id);
    if (*partition == nullptr) partition = store_.create(id, settings_of(topic.config));
    if (!partition) return {ErrorCode::kafka_storage_error, partition.error().what};
    if ((*partition)->epochs().empty()) (*partition)->begin_epoch(LeaderEpoch{0}, {self});
  }
  topic.assigned = topic.partitions;
  return {};
}

// provide_voters() began it, a crash took the record, and a later one has given the same id to several voters.
bool MetadataLog::founded_in_vain(const Topic& topic, const Partition& partition) const {
  const std::vector<NodeId> alone{store_.identity().node};
  const auto epochs = partition.epochs();
  return epochs.size() == 1 && epochs.front() == disklog::EpochStart{LeaderEpoch{0}, Offset{0}, alone} &&
         partition.end() == Offset{0} && founded(topic, partition.id().index) &&
         wanted_voters(topic, partition.id().index) != alone;
}

void MetadataLog::write_replicated(TopicRecord record, WallMillis wall, Done done) {
  if (!leading_) return done(ErrorCode::not_controller, "This broker is not the controller any more.");
  const Topic* const known = controller_.find(record.name);
  Refusal refusal = record.value ? provide_voters(*record.value, known != nullptr ? known->partitions : 0) : Refusal{};
  if (refusal.error != ErrorCode::none) return done(refusal.error, std::move(refusal.message));
  Offset commit_at;
  if (const ErrorCode error = append(record, wall, commit_at); error != ErrorCode::none)
    return done(error, unwritten_text(store_));
  const std::optional<Topic> before = known != nullptr ? std::optional(*known) : std::nullopt;
  controller_.replay(record);
  uncommitted_[record.name] = commit_at;
  if (!record.value) leaving_.insert(record.name);
  waits_.when(*partition_, commit_at, [=, this, done = std::move(done)](CommitResult result) {
    if (result != CommitResult::committed) return done(ErrorCode::not_controller, {});
    std::erase_if(uncommitted_, [&](const auto& each) { return each.second <= commit_at; });
    carried_out_ = std::max(carried_out_, commit_at);
    if (!record.value) {
      if (before) to_remove_.push_back(*before);
      return done(ErrorCode::none, {});
    }
    if (controller_.find(record.value->id) == nullptr) return done(ErrorCode::none, {});  // deleted meanwhile
    const Status made = carry_out(record.name, *record.value);
    done(made ? ErrorCode::none : ErrorCode::kafka_storage_error, made ? std::string() : made.error().what);
  });
}

void MetadataLog::apply_settings(const Topic& topic) {
  for (std::int32_t index = 0; index < topic.partitions; ++index) {
    Partition* const partition = store_.find({topic.id, PartitionIndex{index}});
    if (partition != nullptr) partition->set_settings(settings_of(topic.config));
  }
}

Offset MetadataLog::told_from(const std::string& topic) const {
  const auto found = uncommitted_.find(topic);
  return found != uncommitted_.end() ? found->second : Offset{0};
}

Status MetadataLog::enable(std::string_view feature, WallMillis wall) {
  return record(FeatureRecord{std::string(feature)}, wall);
}

Status MetadataLog::record(const MetadataRecord& record, WallMillis wall) {
  Offset commit_at;
  if ((replicas_ && !leading_) || append(record, wall, commit_at) != ErrorCode::none)
    return Error{Code::io, "the cluster metadata cannot be written"};
  controller_.replay(record);
  return Ok{};
}

void MetadataLog::change_brokers(const std::vector<BrokerRecord>& records, WallMillis wall, Done done) {
  if (!leading_) return done(ErrorCode::not_controller, {});
  for (const BrokerRecord& record : records) {
    if (const ErrorCode error = append(record, wall, brokers_changed_at_); error != ErrorCode::none)
      return done(error, unwritten_text(store_));
    controller_.replay(record);
  }
  perform({}, wall, std::move(done));
}

void MetadataLog::producer_id(WallMillis wall, std::function<void(ErrorCode, ProducerId)> done) {
  if (replicas_ && !leading_) return done(ErrorCode::not_controller, no_producer);
  auto id = controller_.take_producer_id();
  if (!id) {
    const MetadataRecord claim = controller_.claim_producer_ids();
    if (const ErrorCode error = append(claim, wall, ids_claimed_at_); error != ErrorCode::none) {
      return done(error, no_producer);
    }
    controller_.replay(claim);
    id = controller_.take_producer_id();
    ASSERT(id.has_value());
  }
  waits_.when(*partition_, ids_claimed_at_, [id = *id, done = std::move(done)](CommitResult result) {
    // Not certainly claimed: the next controller may give out the same id.
    if (result != CommitResult::committed) return done(ErrorCode::not_controller, no_producer);
    done(ErrorCode::none, id);
  });
}

Remains MetadataLog::remains(const std::string& name) const {
  return leaving_.contains(name) ? Remains::on_their_way : remains_of_(name);
}

void MetadataLog::end_of_turn(WallMillis wall) {
  if (std::exchange(to_place_, false)) {
    for (const TopicRecord& record : controller_.place_all())
      write_replicated(record, wall, [name = record.name](ErrorCode error, const std::string&) {
        if (error == ErrorCode::none) LOG(info, "topic {}: replicating to all brokers", name);
      });
  }
  for (const std::string& name : std::exchange(to_make_, {})) {
    const Topic* const topic = controller_.find(name);
    if (topic == nullptr) continue;
    if (uncommitted_.contains(name) || !create_partitions(*topic, 0)) to_make_.insert(name);
  }
  drop_copies();
  for (const Topic& topic : std::exchange(to_remove_, {})) {
    removed_(topic);
    if (topic.partitions > 0) deleted_.emplace_back(topic.id, topic.partitions);
    leaving_.erase(topic.name);
  }
  for (Postponed& each : std::exchange(postponed_, {})) {
    if (remains(each.record.name) == Remains::on_their_way) {
      postponed_.push_back(std::move(each));
      continue;
    }
    // Decided once more: another one may have made it meanwhile, or used up the limits.
    const TopicRecord::Value& wanted = *each.record.value;
    perform(controller_.create({each.record.name, wanted.partitions, -1, wanted.config, wanted.replicas}, wanted.id),
            wall, std::move(each.done));
  }
}

}  // namespace edgelog::broker
