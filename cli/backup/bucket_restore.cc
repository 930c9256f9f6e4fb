#include "cli/backup/bucket_restore.h"

#include <fmt/format.h>

#include "common/io/process.h"
#include "common/record/check.h"
#include "common/text/iso8601.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;
using broker::PartitionId;
using broker::TierKey;

constexpr std::size_t names_shown_max = 50;

TierKey key_of(const PartitionId& id) { return {id.topic, id.index}; }

Error newer_metadata() { return {Code::unsupported, "newer brokers wrote this backup; restore it with their version"}; }

broker::Tiers tiers_in(const tier::Backup& backup) {
  broker::Tiers tiers;
  for (const tier::Backup::Record& stored : backup.records)
    if (const auto record = broker::decode_metadata(stored.key, Bytes(stored.value)))
      if (const auto* const found = std::get_if<broker::TierRecord>(&*record)) broker::apply(tiers, *found);
  return tiers;
}

void add_list(std::vector<std::string>& lines, const std::string& heading, std::vector<std::string> items) {
  if (items.empty()) return;
  lines.push_back(heading);
  std::ranges::sort(items);
  for (std::size_t i = 0; i < std::min(items.size(), names_shown_max); ++i) lines.push_back("  " + items[i]);
  if (items.size() > names_shown_max) lines.push_back(fmt::format("  and {} more", items.size() - names_shown_max));
}

}  // namespace

Status Outline::add_record(Bytes key, std::optional<Bytes> value) {
  const auto record = broker::decode_metadata(key, value);
  if (!record) return newer_metadata();
  controller.replay(*record);
  if (!tier::is_generation(key)) return Ok{};
  const auto decoded = tier::decode_generation(value.value_or(Bytes{}));
  if (!decoded) return newer_metadata();
  generation = *decoded;
  return Ok{};
}

Status Outline::add(const Batches& frame) {
  Held& range = held[key_of(frame.partition)];
  record::Scratch scratch;
  Bytes rest = frame.batches;
  while (const auto batch = record::next_batch(rest)) {
    const auto header = record::parse_header(*batch);
    if (!header) continue;
    if (range.end < frame.segment) range.unbroken = header->base_offset;
    range.end = header->next_offset();
    if (frame.partition.topic != broker::metadata_topic_id || header->control() || header->count == 0) continue;
    auto reader = record::open_records(*batch, *header, scratch, INT32_MAX);
    if (!reader) return reader.error();
    for (record::RecordView each; reader->next(each);)
      if (each.key) TRY(add_record(*each.key, each.value));
  }
  return Ok{};
}

void Outline::add(const PartitionEnd& frame) {
  Held& range = held[key_of(frame.partition)];
  range = {frame.start, range.end == frame.end ? range.unbroken : frame.end, frame.end};
}

Result<std::unique_ptr<BucketRestore>> BucketRestore::from_bucket(const bucket::Settings& settings,
                                                                  const std::string& generation) {
  auto restore = std::make_unique<BucketRestore>();
  auto bucket = bucket::open(settings);
  if (!bucket) return bucket.error();
  restore->bucket_ = *bucket;
  auto all = read_generations(**bucket);
  if (!all) return all.error();
  restore->generations_ = std::move(*all);
  auto chosen = choose_generation(restore->generations_, generation);
  if (!chosen) return Error{chosen.error().code, fmt::format("{}: {}", (*bucket)->url(), chosen.error().what)};
  TRY(restore->adopt(std::move(*chosen)));
  return restore;
}

Result<std::unique_ptr<BucketRestore>> BucketRestore::behind_file(const std::optional<bucket::Settings>& settings,
                                                                  Outline outline, Heading heading) {
  auto restore = std::make_unique<BucketRestore>();
  restore->has_file_ = true;
  restore->outline_ = std::move(outline);
  restore->heading_ = std::move(heading);
  if (!settings) return restore;
  auto bucket = bucket::open(*settings);
  if (!bucket) return bucket.error();
  restore->bucket_ = *bucket;
  auto all = read_generations(**bucket);
  if (!all) return all.error();
  restore->generations_ = std::move(*all);
  const std::string& name = restore->outline_.generation.name;
  if (std::ranges::count(restore->generations_, name, &FoundGeneration::name) == 0)
    return Error{Code::not_found, fmt::format("{} has no generation {}", (*bucket)->url(), name)};
  if (const FoundGeneration* const successor = successor_of(restore->generations_, name))
    TRY(restore->adopt(*successor));
  return restore;
}

Status BucketRestore::adopt(FoundGeneration found) {
  if (!found.backup) return Error{Code::corrupt, found.damage.empty() ? "the backup has gone" : found.damage};
  backup_ = std::move(found.backup);
  if (has_file_) return Ok{};
  heading_ = {backup_->at, backup_->cluster_id, backup_->nodes, backup_->epoch, backup_->skipped};
  outline_ = {};
  outline_.generation = backup_->generation;
  for (const tier::Backup::Record& record : backup_->records) TRY(outline_.add_record(record.key, Bytes(record.value)));
  return Ok{};
}

std::int64_t BucketRestore::local_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& [partition, latest] : outline_.controller.tiers())
    sum += latest.whole && !has_file_ ? latest.bytes : 0;
  return static_cast<std::int64_t>(sum);
}

Status BucketRestore::prepare(bool take_over) {
  generation_ = tier::child_of(outline_.generation, tier::generation_name(io::wall_now(), io::random_seed()));
  if (!bucket_) {
    generation_.borrowed.clear();
    return Ok{};
  }
  if (backup_ && !generation_.descends_from(backup_->generation.name))
    generation_ = tier::child_of(backup_->generation, generation_.name);
  borrow_heirs(generation_, generations_);
  if (take_over) tier::take_over(generation_);
  for (const std::string& earlier : generation_.owned)
    TRY(persistently([&] { return bucket_->put(tier::successor_key(earlier, generation_.name), ""); }));
  // The original may have moved on since the check. Once it finds the marker, it keeps all that this backup names.
  if (backup_) {
    auto newest = read_generation(*bucket_, backup_->generation.name);
    if (!newest) return newest.error();
    TRY(adopt(std::move(*newest)));
  }
  return inherit();
}

Status BucketRestore::inherit() {
  auto loaded = load_histories(*bucket_, generation_.name, wishes());
  if (!loaded) return loaded.error();
  histories_ = std::move(*loaded);
  bool has_lost = std::ranges::any_of(histories_, [](const auto& each) {
    return !each.second.damage.empty() || !each.second.producers_damage.empty() || !each.second.losses.empty();
  });
  if (!has_file_) {
    auto rollbacks = roll_back_torn(*bucket_, outline_.controller, heading_.at, histories_);
    if (!rollbacks) return rollbacks.error();
    rollbacks_ = std::move(*rollbacks);
    has_lost = has_lost || !rollbacks_.doubtful.empty();
  }
  if (has_lost && backup_) TRY(check_losses());
  return store_histories(*bucket_, histories_);
}

// An object that the newest backup names is lost for good. That of an older one may only have been swept.
Status BucketRestore::check_losses() const {
  const auto newest = read_generation(*bucket_, backup_->generation.name);
  if (!newest) return newest.error();
  if (newest->backup && newest->backup->key == backup_->key) return Ok{};
  return Error{Code::not_found,
               "the original cluster still runs, and has replaced objects meanwhile; run the restore again"};
}

// A file's own manifests have usually been replaced since. The newest names the same records, and later ones.
std::vector<HistoryWish> BucketRestore::wishes() const {
  std::vector<HistoryWish> all;
  const broker::Tiers& own = outline_.controller.tiers();
  if (!has_file_) {
    for (const auto& [partition, latest] : own)
      if (outline_.controller.find(partition.first) != nullptr) all.push_back({partition, latest});
    return all;
  }
  const broker::Tiers newest = backup_ ? tiers_in(*backup_) : broker::Tiers();
  const bool file_is_newer =
      !backup_ || (backup_->generation.name == outline_.generation.name && backup_->at < heading_.at);
  for (const auto& [partition, held] : outline_.held) {
    if (!is_tiered(partition)) continue;
    const auto then = own.find(partition), now = newest.find(partition);
    const bool prefers_own =
        then != own.end() && file_is_newer && (now == newest.end() || now->second.version <= then->second.version);
    if (!prefers_own && now == newest.end()) continue;
    const Offset stable = then == own.end() ? held.unbroken : then->second.end;
    all.push_back({partition, prefers_own ? then->second : now->second, std::clamp(stable, held.unbroken, held.end),
                   heading_.epoch});
  }
  return all;
}

bool BucketRestore::is_tiered(const TierKey& partition) const {
  const broker::Topic* const topic = outline_.controller.find(partition.first);
  return topic != nullptr && broker::wants_tiering(topic->config);
}

const History* BucketRestore::history_of(const TierKey& partition) const {
  const auto found = histories_.find(partition);
  return found == histories_.end() ? nullptr : &found->second;
}

Status BucketRestore::build(LogBuilder& builder, const std::function<void(std::int64_t)>& progress) {
  ASSERT(backup_.has_value());
  for (const tier::Backup::Record& record : backup_->records) TRY(builder.add_metadata({record.key, record.value}));
  std::int64_t bytes = 0;
  for (const auto& [partition, history] : histories_) {
    const PartitionId id{partition.first, partition.second};
    const tier::Manifest& manifest = history.manifest;
    if (!history.tier.whole || manifest.entries.empty()) {
      TRY(builder.begin_behind(id, manifest.start, manifest.end, manifest.epochs, history.producers));
      continue;
    }
    auto losses = read_whole_copy(*bucket_, partition, history, [&](const Batches& frame) {
      progress(bytes += static_cast<std::int64_t>(frame.batches.size()));
      return builder.add(frame);
    });
    if (!losses) return losses.error();
    if (!losses->empty()) TRY(check_losses());
    histories_.at(partition).losses = std::move(*losses);
  }
  return Ok{};
}

// If the bucket ends before the file's records begin, these are left out: a partition cannot have a hole.
Status BucketRestore::begin_partition(LogBuilder& builder, const PartitionId& id) {
  if (!begun_.insert(id).second) return Ok{};
  const Outline::Held& held = outline_.held.at(key_of(id));
  const History* const history = history_of(key_of(id));
  if (history == nullptr) return builder.begin_behind(id, held.unbroken, held.unbroken, {}, {});
  const tier::Manifest& manifest = history->manifest;
  const Offset base = std::min(held.unbroken, manifest.end);
  return builder.begin_behind(id, std::min(base, std::max(held.start, manifest.start)), base, manifest.epochs,
                              base == manifest.end ? Bytes(history->producers) : Bytes());
}

Status BucketRestore::add(LogBuilder& builder, const Batches& frame) {
  const TierKey partition = key_of(frame.partition);
  if (!is_tiered(partition)) return builder.add(frame);
  TRY(begin_partition(builder, frame.partition));
  const Offset unbroken = outline_.held.at(partition).unbroken;
  const History* const history = history_of(partition);
  const auto first = record::parse_header(frame.batches);
  if (!first || first->base_offset < unbroken || (history && history->manifest.end < unbroken)) return Ok{};
  return builder.add(frame);
}

Status BucketRestore::add(LogBuilder& builder, const PartitionEnd& frame) {
  const TierKey partition = key_of(frame.partition);
  if (!is_tiered(partition)) return builder.add(frame);
  TRY(begin_partition(builder, frame.partition));
  const History* const history = history_of(partition);
  if (history && history->manifest.end < outline_.held.at(partition).unbroken) return Ok{};
  return builder.add(
      PartitionEnd{frame.partition, std::max(frame.start, history ? history->manifest.start : frame.start), frame.end});
}

void BucketRestore::finish(LogBuilder& builder) const {
  for (const auto& [partition, latest] : outline_.controller.tiers())
    if (!histories_.contains(partition)) builder.add_last(broker::encode(broker::TierRecord{partition, std::nullopt}));
  for (const auto& [partition, history] : histories_)
    builder.add_last(broker::encode(broker::TierRecord{partition, history.tier}));
  builder.add_last(tier::encode(generation_));
}

std::vector<std::string> BucketRestore::report() const {
  std::vector<std::string> lines, ends, empty, shortened, unlisted, unrecognised;
  if (bucket_) lines.push_back(fmt::format("This cluster writes to {}/{}.", bucket_->url(), generation_.name));
  for (const auto& [name, topic] : outline_.controller.topics()) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      const TierKey partition{topic.id, PartitionIndex{index}};
      const History* const history = history_of(partition);
      const auto held = outline_.held.find(partition);
      if (!has_file_ && history == nullptr && !name.starts_with("__")) empty.push_back(name_of(partition));
      if (history != nullptr && !history->damage.empty())
        unlisted.push_back(fmt::format("{}: below offset {}, since {}", name_of(partition), history->tier.end.value(),
                                       history->damage));
      for (const std::string& loss : history != nullptr ? history->losses : Losses())
        unlisted.push_back(fmt::format("{}: {}", name_of(partition), loss));
      if (history != nullptr && !history->producers_damage.empty())
        unrecognised.push_back(fmt::format("{}: {}", name_of(partition), history->producers_damage));
      if (!has_file_ && history != nullptr && history->tier.append_ms >= 0)
        ends.push_back(fmt::format("{}: after {}, from offset {}", name_of(partition),
                                   text::format_iso8601(WallMillis{history->tier.append_ms}),
                                   history->tier.end.value()));
      if (held == outline_.held.end() || !is_tiered(partition)) continue;
      const auto [start, unbroken, end] = held->second;
      const auto lacks = [&](Offset from, Offset to) {
        if (from < to)
          shortened.push_back(fmt::format("{}: offsets {} to {}", name_of(partition), from.value(), to.value() - 1));
      };
      lacks(start, history != nullptr ? history->manifest.start : unbroken);
      if (history != nullptr && history->manifest.end < unbroken) lacks(history->manifest.end, end);
    }
  }
  add_list(lines, "Lost: what these partitions had not uploaded yet.", std::move(ends));
  add_list(lines, "Lost: all events of these partitions, which are not tiered or had uploaded nothing.",
           std::move(empty));
  add_list(lines, "Lost: these records are neither in the file nor, any longer, in the bucket.", std::move(shortened));
  add_list(lines, "Lost: the bucket no longer has these records, or their manifest.", std::move(unlisted));
  add_list(lines, "Batches that producers repeat may be stored twice in these partitions.", std::move(unrecognised));
  add_list(lines, "Lost: these transactions were aborted, since the bucket may lack a part of them.",
           rollbacks_.aborted);
  add_list(lines, "These transactions may be there in part.", rollbacks_.doubtful);
  return lines;
}

}  // namespace edgelog::backup
