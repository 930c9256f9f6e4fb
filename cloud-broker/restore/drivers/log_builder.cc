#include "cloud-broker/restore/drivers/log_builder.h"

#include <fmt/format.h>

#include "cloud-broker/cluster/clock_file.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/start_record.h"
#include "cloud-broker/server/internal_log.h"
#include "cloud-broker/transaction/records.h"
#include "common/record/check.h"
#include "common/text/base64.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

constexpr std::size_t flush_bytes = 16 << 20;
// Producers that kept running hold ids from after the backup. A second owner's records would pass for repeats.
constexpr std::int64_t producer_ids_skipped = 1'000'000, producer_ids_skipped_per_ms = 10;

Uuid random_uuid(Prng& random) {
  Uuid id{};
  store_big(id.data(), random.next());
  store_big(id.data() + sizeof(std::uint64_t), random.next());
  return id;
}

// Segments end where they did in the original, so retention finds the same ages.
broker::TopicSettings unbounded_segments() {
  broker::TopicSettings settings;
  settings.segment_bytes = INT32_MAX;
  settings.segment_ms = INT64_MAX;
  return settings;
}

// Events that outlived a long stop or an earlier restore must outlive this one too.
broker::cluster::ClockHistory clock_at(const Heading& heading) {
  broker::cluster::ClockHistory history{heading.at, {}};
  for (const auto& span : heading.skipped)
    if (span.from < heading.at) history.jumps.skipped.push_back({span.from, std::min(span.to, heading.at)});
  return history;
}

Error refused(const broker::Partition& partition, const broker::Store& store) {
  if (store.full()) return {Code::full, "the disk is full"};
  return {Code::corrupt, fmt::format("{}: the records from offset {} cannot be stored",
                                     broker::disklog::partition_path(partition.id()), partition.end().value())};
}

}  // namespace

Status LogBuilder::open() {
  broker::StoreConfig config;
  config.node = node_;
  config.fresh = random_uuid(random_);
  config.replicated = true;
  // Members of the old cluster refuse a new id, so they can neither overrule this log nor be harmed by a rehearsal.
  config.cluster_id = heading_.nodes.size() > 1 ? text::base64url(random_uuid(random_)) : heading_.cluster_id;
  broker::StoreEvents events;
  events.on_fatal = [this](const Error& error) { failure_ = error; };
  auto store = TAKE(broker::Store::open(machine_.disk, config, std::move(events), Instant{}));
  store_ = std::move(store);
  return Ok{};
}

Result<broker::Partition*> LogBuilder::partition(const broker::PartitionId& id) {
  if (broker::Partition* const known = store_->find(id)) return known;
  segment_ = Offset{-1};
  begun_ = false;
  return store_->create(id, unbounded_segments());
}

Status LogBuilder::begin_at(broker::Partition& partition, Offset base, Offset start) {
  if (partition.end() == base) return Ok{};
  TRY(await([&](std::function<void()> done) { store_->restart(partition.id(), base, std::move(done), start); }));
  return partition.end() == base ? Status(Ok{}) : refused(partition, *store_);
}

Status LogBuilder::begin_behind(const broker::PartitionId& id, Offset start, Offset base,
                                std::span<const broker::disklog::EpochStart> epochs, Bytes producers) {
  const auto found = TAKE(partition(id));
  broker::Partition& to = *found;
  begun_ = true;
  TRY(begin_at(to, base, start));
  for (const broker::disklog::EpochStart& each : epochs)
    if (each.start < base && each.epoch > to.position().epoch) to.add_marker({each.epoch, each.start, {node_}});
  if (!producers.empty()) TRY(to.take_producers(producers, true));
  return Ok{};
}

Status LogBuilder::add(const Batches& frame) {
  const auto found = TAKE(partition(frame.partition));
  broker::Partition& to = *found;
  const bool first = segment_ < Offset{0};
  if (!first && frame.segment != segment_) TRY(to.log().roll(frame.append_ms));
  segment_ = frame.segment;
  // The original's segment may begin before its first batch, where compaction has left nothing.
  if (first && !begun_) TRY(begin_at(to, frame.segment));
  Bytes rest = frame.batches;
  while (const auto batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header) return refused(to, *store_);
    if (header->leader_epoch > to.position().epoch) to.begin_epoch(header->leader_epoch, {node_});
    if (to.append_replicated(*batch, frame.append_ms) != 0) return refused(to, *store_);
  }
  unflushed_ += frame.batches.size();
  return unflushed_ < flush_bytes ? Ok{} : flush();
}

Status LogBuilder::add(const PartitionEnd& frame) {
  const auto found = TAKE(partition(frame.partition));
  broker::Partition& whole = *found;
  if (frame.start == frame.end) return begin_at(whole, frame.end);
  if (whole.end() != frame.end) return refused(whole, *store_);
  if (frame.start <= whole.log_start()) return Ok{};
  TRY(flush());
  whole.commit(whole.end());
  whole.delete_records(frame.start);
  return Ok{};
}

Result<Inventory> LogBuilder::finish(const std::optional<Inventory>& replaced) {
  TRY(flush());
  auto inventory = take_inventory(*store_);
  if (!inventory) return inventory;
  const LeaderEpoch used = std::max({heading_.epoch, inventory->epoch, replaced ? replaced->epoch : LeaderEpoch{0}});
  TRY(lead_all(*inventory, LeaderEpoch{used.value() + 1}));
  for (const auto& [name, topic] : inventory->controller.topics())
    if (!topic.replicas.empty())
      TRY(append_metadata(
          broker::TopicRecord{name, broker::TopicRecord::Value{topic.id, topic.partitions, topic.config}}));
  for (broker::EncodedMetadata& record : last_records_) TRY(add_metadata(std::move(record)));
  for (broker::Partition* const each : store_->all())
    if (each->id().topic == wire::transaction_topic_id) TRY(fence_producers(*each));
  if (const broker::Topic* const table = inventory->controller.find(removal_.topic))
    TRY(append_tombstones(*store_->find({table->id, PartitionIndex{0}})));
  TRY(last_step_(*store_, *inventory));
  const std::int64_t age_ms = std::max<std::int64_t>(0, machine_.wall.value() - heading_.at.value());
  const ProducerId given = std::max(inventory->next_producer_id, replaced ? replaced->next_producer_id : ProducerId{0});
  TRY(append_metadata(broker::ProducerIdsRecord{
      ProducerId{given.value() + producer_ids_skipped + age_ms * producer_ids_skipped_per_ms}}));
  for (const std::string& feature : inventory->controller.features()) TRY(store_->require_feature(feature));
  TRY(flush());
  TRY(close());
  return inventory;
}

Status LogBuilder::close() {
  for (broker::Partition* const each : store_->all()) each->commit(each->end());
  Status closed = Ok{};
  TRY(await([&](const std::function<void()>& done) {
    store_->close([&closed, done](Status status) {
      closed = std::move(status);
      done();
    });
  }));
  TRY(std::move(closed));
  TRY(broker::cluster::ClockFile(machine_.disk).store_now(clock_at(heading_)));
  return broker::mark_as_restored(machine_.disk, heading_.at, rewind_);
}

// A topic that was created while the cut was taken has no frames, and begins empty.
Status LogBuilder::lead_all(const Inventory& inventory, LeaderEpoch epoch) {
  for (const auto& [name, topic] : inventory.controller.topics())
    for (std::int32_t index = 0; index < topic.partitions; ++index) TRY(partition({topic.id, PartitionIndex{index}}));
  for (broker::Partition* const each : store_->all()) {
    // Replicas that copy this log later are given the producers as of its start or later.
    if (each->local_start() > Offset{0}) TRY(each->log().write_ending());
    each->note_vote(epoch, node_);
    each->begin_epoch(epoch, {node_});
  }
  return Ok{};
}

// A transactional producer that kept running would commit its position in the lost log. The last epoch fences it, and
// its successor gets a new id. Open transactions abort at once, so no reader waits for their timeout.
Status LogBuilder::fence_producers(broker::Partition& coordinator_log) {
  namespace transaction = broker::transaction;
  std::map<std::string, std::optional<transaction::State>> states;
  broker::InternalLog log;
  TRY(log.replay(coordinator_log, [&states](const broker::ReplayedRecord& stored) -> Status {
    auto record = transaction::decode(stored.key, stored.value);
    if (!record) return Error{Code::unsupported, "newer brokers wrote this log; restore it with their version"};
    states[record->id] = std::move(record->state);
    return Ok{};
  }));
  for (auto& [id, state] : states) {
    if (!state) continue;
    if (state->phase == transaction::Phase::ongoing) state->phase = transaction::Phase::prepare_abort;
    state->producer.epoch = ProducerEpoch{INT16_MAX};
    state->previous = {};
    const transaction::Record record{id, state};
    const broker::LogRecord logged{transaction::encode_key(record), transaction::encode_value(record)};
    if (log.append(coordinator_log, {&logged, 1}, heading_.at).error != 0) return refused(coordinator_log, *store_);
    unflushed_ += logged.key.size() + logged.value->size();
    if (unflushed_ >= flush_bytes) TRY(flush());
  }
  return Ok{};
}

Status LogBuilder::append_tombstones(broker::Partition& table) {
  std::map<std::string, bool> has_value;
  broker::InternalLog log;
  TRY(log.replay(table, [&](const broker::ReplayedRecord& stored) -> Status {
    if (const std::string_view key = as_text(stored.key); key.starts_with(removal_.prefix))
      has_value[std::string(key)] = stored.value.has_value();
    return Ok{};
  }));
  for (const auto& [key, is_there] : has_value) {
    if (!is_there) continue;
    const Bytes bytes = as_bytes(key);
    const broker::LogRecord tombstone{Buffer(bytes.begin(), bytes.end()), std::nullopt};
    if (log.append(table, {&tombstone, 1}, heading_.at).error != 0) return refused(table, *store_);
    ++removal_.count;
  }
  return Ok{};
}

Status LogBuilder::append_metadata(const broker::MetadataRecord& record) {
  return add_metadata(broker::encode(record));
}

Status LogBuilder::add_metadata(broker::EncodedMetadata record) {
  const broker::LogRecord logged{std::move(record.key), std::move(record.value)};
  const auto found = TAKE(partition({broker::metadata_topic_id, PartitionIndex{0}}));
  broker::Partition& metadata = *found;
  if (metadata.epochs().empty()) metadata.begin_epoch(std::max(heading_.epoch, LeaderEpoch{0}), {node_});
  if (broker::InternalLog().append(metadata, {&logged, 1}, heading_.at).error != 0) return refused(metadata, *store_);
  return Ok{};
}

Status LogBuilder::await(const std::function<void(std::function<void()>)>& start) {
  const auto done = std::make_shared<bool>(false);
  start([done] { *done = true; });
  for (store_->end_of_turn(); !*done && !failure_ && !store_->full(); store_->end_of_turn()) machine_.run_disk();
  if (failure_) return *failure_;
  return *done ? Status(Ok{}) : Error{Code::full, "the disk is full"};
}

Status LogBuilder::flush() {
  unflushed_ = 0;
  return await([this](std::function<void()> done) { store_->when_durable(std::move(done)); });
}

}  // namespace edgelog::restore
