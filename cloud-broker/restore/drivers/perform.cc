#include "cloud-broker/restore/drivers/perform.h"

#include "cloud-broker/restore/drivers/reader_notes.h"
#include "cloud-broker/restore/drivers/survey.h"
#include "cloud-broker/tier/edits.h"
#include "common/record/check.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

using PlanSource = PartitionPlan::Source;

class Performer {
 public:
  Performer(Plan& plan, const Performance& performance, LogBuilder& builder)
      : plan_(plan), with_(performance), file_(performance.sources.file), builder_(builder) {}

  Result<Rollbacks> run() {
    ASSERT(plan_.conflicts.empty());  // R3
    builder_.set_rewind(rewind_of(plan_, with_.sources));
    auto rollbacks = abort_torn_transactions();
    if (!rollbacks) return rollbacks;
    if (file_ != nullptr) TRY(with_.read_file([this](const Frame& frame, std::int64_t) { return take(frame); }));
    TRY(add_metadata());
    for (auto& [key, partition] : plan_.partitions)
      if (partition.source == PlanSource::bucket) TRY(take_from_bucket(key, partition));
    if (has_new_losses_ || !rollbacks->doubtful.empty()) TRY(refuse_if_moved_on());
    TRY(add_histories());
    return rollbacks;
  }

 private:
  bucket::Bucket& bucket() const { return with_.access->bucket; }

  // The bucket's copy of a partition of the coordinators' log counts where it reaches beyond the file's.
  CoordinatorLogs coordinator_logs() const {
    CoordinatorLogs logs;
    for (const Histories* const histories : {&with_.sources.bucket->newest, &with_.sources.bucket->unknown})
      for (const auto& [partition, history] : *histories)
        if (partition.first == wire::transaction_topic_id) logs[partition.second].history = &history;
    if (file_ == nullptr) return logs;
    for (const auto& [index, batches] : file_->coordinators) {
      CoordinatorLog& log = logs[index];
      log.file_end = {file_->heading.epoch, file_->held.at({wire::transaction_topic_id, index}).end};
      if (log.history != nullptr && log.history->damage.empty() &&
          log.history->tier.end > std::min(agreed_with_file(*log.history, file_->heading), log.file_end.offset))
        continue;
      log.history = nullptr;
      log.batches = batches;
    }
    return logs;
  }

  // The file is of one moment, so only what passes it can hold a part of a transaction (R2).
  Result<Rollbacks> abort_torn_transactions() {
    Histories passing;
    for (auto& [key, partition] : plan_.partitions) {
      if (!partition.history) continue;
      partition.history->tier.folder = tier::folder_name(plan_.metadata.generation.name, key, Offset{0});
      if (!partition.passes_file()) continue;
      TRY(shorten(bucket(), *partition.history, partition.end));
      passing.emplace(key, std::move(*partition.history));
    }
    if (passing.empty()) return Rollbacks{};
    const Findings& findings = *with_.sources.bucket;
    const bool is_newer =
        findings.timeline.backup && (file_ == nullptr || findings.timeline.backup->at > file_->heading.at);
    const broker::Controller& uploaded = (is_newer ? findings.metadata : file_->metadata).controller;
    auto rollbacks = roll_back_torn(*with_.access, {uploaded, plan_.reaches, coordinator_logs()}, passing);
    for (auto& [key, history] : passing) plan_.partitions.at(key).history = std::move(history);
    return rollbacks;
  }

  Status take(const Frame& frame) {
    if (const auto* const heading = std::get_if<Heading>(&frame); heading && heading->at != file_->heading.at)
      return Error{Code::corrupt, "the file was replaced after it was checked"};
    if (const auto* const batches = std::get_if<Batches>(&frame)) return take_batches(*batches);
    if (const auto* const end = std::get_if<PartitionEnd>(&frame)) return take_end(*end);
    return Ok{};
  }

  // Null: the file's records of that partition are not restored.
  PartitionPlan* taken_from_file(const broker::PartitionId& id) {
    const auto found = plan_.partitions.find(key_of(id));
    if (found == plan_.partitions.end() || found->second.source == PlanSource::bucket) return nullptr;
    return &found->second;
  }

  Status begin_tiered(const broker::PartitionId& id, const PartitionPlan& partition) {
    if (std::exchange(begun_, id) == id) return Ok{};
    const Offset base = file_->held.at(key_of(id)).unbroken;
    if (!partition.history || partition.start >= base) return builder_.begin_behind(id, base, base, {}, {});
    const History& history = *partition.history;
    return builder_.begin_behind(id, partition.start, base, history.manifest.epochs,
                                 base == history.manifest.end ? Bytes(history.producers) : Bytes());
  }

  Status take_batches(const Batches& frame) {
    with_.progress(bytes_ += std::ssize(frame.batches));
    if (frame.partition.topic == broker::metadata_topic_id) return builder_.add(frame);
    const PartitionPlan* const partition = taken_from_file(frame.partition);
    if (partition == nullptr) return Ok{};
    if (!file_->was_tiered(frame.partition.topic)) return builder_.add(frame);
    TRY(begin_tiered(frame.partition, *partition));
    const auto first = record::parse_header(frame.batches);
    const bool is_before_gap = !first || first->base_offset < file_->held.at(key_of(frame.partition)).unbroken;
    return is_before_gap ? Status(Ok{}) : builder_.add(frame);
  }

  Status take_end(const PartitionEnd& frame) {
    if (frame.partition.topic == broker::metadata_topic_id) return builder_.add(frame);
    PartitionPlan* const partition = taken_from_file(frame.partition);
    if (partition == nullptr) return Ok{};
    if (!file_->was_tiered(frame.partition.topic)) {
      TRY(builder_.add(frame));
    } else {
      TRY(begin_tiered(frame.partition, *partition));
      TRY(builder_.add(PartitionEnd{frame.partition, partition->start, frame.end}));
    }
    return partition->passes_file() ? download(key_of(frame.partition), *partition->history, frame.end) : Ok{};
  }

  Status download(const broker::TierKey& key, History& history, Offset from) {
    auto losses = read_history(bucket(), key, history, from, [this](const Batches& frame) {
      with_.progress(bytes_ += std::ssize(frame.batches));
      return builder_.add(frame);
    });
    if (!losses) return losses.error();
    std::erase_if(history.losses, [from](const Loss& loss) { return loss.end > from; });
    history.losses.insert(history.losses.end(), losses->begin(), losses->end());
    has_new_losses_ = has_new_losses_ || !losses->empty();
    return Ok{};
  }

  Status take_from_bucket(const broker::TierKey& key, PartitionPlan& partition) {
    const broker::PartitionId id{key.first, key.second};
    History& history = *partition.history;
    tier::Manifest& manifest = history.manifest;
    if (history.tier.whole && !history.damage.empty()) tier::drop_below(manifest, manifest.end);
    if (history.tier.whole && !manifest.entries.empty()) return download(key, history, partition.start);
    return builder_.begin_behind(id, std::max(partition.start, manifest.start), manifest.end, manifest.epochs,
                                 history.producers);
  }

  // The builder has the file's metadata as it was, so it gets only the differences.
  Status add_metadata() {
    const std::map<Buffer, Buffer> none, &saved = file_ != nullptr ? file_->metadata.records : none;
    for (const auto& [key, value] : saved)
      if (!plan_.metadata.records.contains(key)) TRY(builder_.add_metadata({key, std::nullopt}));
    for (const auto& [key, value] : plan_.metadata.records)
      if (const auto old = saved.find(key); old == saved.end() || old->second != value)
        TRY(builder_.add_metadata({key, value}));
    return Ok{};
  }

  // An object that a running cluster has replaced is not lost.
  Status refuse_if_moved_on() const {
    const auto moved = TAKE(has_moved_on(bucket(), *with_.sources.bucket));
    if (!moved) return Ok{};
    return Error{Code::not_found,
                 "the original cluster still runs, and has replaced objects meanwhile; run the restore again"};
  }

  Status add_histories() {
    Histories kept;
    for (auto& [key, partition] : plan_.partitions) {
      if (!partition.history || (partition.history_end <= partition.start && partition.source != PlanSource::bucket))
        continue;
      History& history = kept.emplace(key, *partition.history).first->second;
      TRY(shorten(bucket(), history, partition.history_end));
      tier::drop_below(history.manifest, partition.start);
    }
    if (!kept.empty()) TRY(store_histories(*with_.access, kept));
    for (const auto& [key, history] : kept) builder_.add_last(broker::encode(broker::TierRecord{key, history.tier}));
    if (!plan_.metadata.generation.name.empty()) builder_.add_last(tier::encode(plan_.metadata.generation));
    return Ok{};
  }

  Plan& plan_;
  const Performance& with_;
  const Outline* const file_;
  LogBuilder& builder_;
  std::optional<broker::PartitionId> begun_;
  std::int64_t bytes_ = 0;
  bool has_new_losses_ = false;
};

}  // namespace

Status stop_predecessors(bucket::Bucket& bucket, const Plan& plan) {
  const tier::Generation& generation = plan.metadata.generation;
  for (const std::string& earlier : generation.owned)
    TRY(store_object(bucket, tier::successor_key(earlier, generation.name), {}));
  return Ok{};
}

Result<Rollbacks> perform(Plan& plan, const Performance& performance, LogBuilder& builder) {
  return Performer(plan, performance, builder).run();
}

}  // namespace edgelog::restore
