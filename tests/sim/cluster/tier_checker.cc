#include "tests/sim/cluster/tier_checker.h"

#include <fmt/format.h>

#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/tier/backup.h"
#include "cloud-broker/tier/keys.h"

namespace edgelog::sim::cluster {

using edgelog::broker::Tier;

namespace {
std::string folder_text(const PartitionId& partition) { return edgelog::broker::disklog::partition_name(partition); }
}  // namespace

TierChecker::TierChecker(Checker& checker, SimBucket& bucket) : checker_(checker), bucket_(bucket) {
  bucket.removing = [this](const std::string& key) { removing(key); };
}

void TierChecker::observe(Node& node) {
  wall_ = node.wall();
  const edgelog::broker::TierService& service = node.shard().tier();
  if (std::exchange(applied_[node.machine()], service.committed_end()) != service.committed_end())
    for (const auto& [key, tier] : service.committed()) take_commit({key.first, key.second}, tier);
  for (edgelog::broker::Partition* const partition : node.shard().store().all())
    if (partition->damage().empty()) watch_replica(node, *partition);
}

bool TierChecker::may_be_deleted(const PartitionId& partition, Offset offset) {
  const Checker::Batch* const batch = checker_.batch_holding(partition, offset);
  const std::int64_t retention_ms = checker_.retention_ms(partition);
  const std::int64_t slack_ms = 100;  // the records of a batch have times ahead of it, and a broker ahead of its turn
  return offset < checker_.deletable(partition) ||
         (batch != nullptr && retention_ms >= 0 && batch->max_timestamp + retention_ms <= wall_.value() + slack_ms);
}

void TierChecker::watch_replica(Node& node, edgelog::broker::Partition& partition) {
  Seen& seen = seen_[partition.id()];
  seen.stable = std::max(seen.stable, partition.last_stable());
  const auto where = [&] {
    return fmt::format("broker {}, {}: the log starts at {}, its disk at {}, and the bucket ends at {}",
                       node.id().value(), folder_text(partition.id()), partition.log_start().value(),
                       partition.local_start().value(), seen.tier.end.value());
  };
  if (partition.log_start() > seen.log_start) {
    seen.log_start = partition.log_start();
    checker_.expect(may_be_deleted(partition.id(), seen.log_start + -1), Check::log_start, where);
  }
  if (partition.local_start() > seen.log_start)
    checker_.expect(partition.local_start() <= seen.tier.end && !seen.tier.whole, Check::tiered_first, where);
}

void TierChecker::take_commit(const PartitionId& partition, const Tier& tier) {
  Seen& seen = seen_[partition];
  const auto where = [&] {
    return fmt::format("{} from {} to {}, after version {} to {}", tier.manifest, tier.start.value(), tier.end.value(),
                       seen.tier.version, seen.tier.end.value());
  };
  const std::string& known = seen.manifests.try_emplace(tier.version, tier.manifest).first->second;
  checker_.expect(known == tier.manifest, Check::covered, [&] { return where() + ": that version was " + known; });
  if (tier.version <= seen.tier.version || deleted_topics.contains(partition.topic)) return;
  checker_.expect(tier.end <= std::max(seen.stable, seen.log_start), Check::tiered_first, where);
  checker_.expect(tier.end >= seen.tier.end && tier.start <= seen.log_start, Check::covered, where);
  std::set<std::string> named;
  Offset reached = tier.start;
  bool first = true;
  for (const tier::Entry& object : objects_of(tier.manifest, named)) {
    const bool follows =
        std::exchange(first, false) ? object.base <= reached && reached < object.end : object.base == reached;
    checker_.expect(follows, Check::covered, [&] { return where() + ": a gap before " + object.key; });
    reached = object.end;
    if (!seen.named.contains(object.key) && bucket_.objects.contains(object.key))
      check_object(partition, object, tier.whole);
  }
  for (const std::string& key : named)
    checker_.expect(bucket_.objects.contains(key), Check::named, [&] { return where() + ": it lacks " + key; });
  checker_.expect(reached == tier.end, Check::covered, where);
  seen.tier = tier;
  seen.named = std::move(named);
}

std::vector<tier::Entry> TierChecker::objects_of(const std::string& key, std::set<std::string>& named) {
  named.insert({key, tier::spare_key(key)});
  if (!bucket_.objects.contains(key)) return {};
  const tier::Manifest manifest = *tier::decode_manifest(bucket_.objects.at(key), key);
  if (!manifest.producers.empty()) named.insert(manifest.producers);
  std::vector<tier::Entry> objects;
  for (const tier::Entry& entry : manifest.entries) {
    named.insert(entry.key);
    for (tier::Entry& each : entry.page ? objects_of(entry.key, named) : std::vector{entry})
      objects.push_back(std::move(each));
  }
  return objects;
}

void TierChecker::check_object(const PartitionId& partition, const tier::Entry& object, bool whole) {
  const auto reader = tier::ObjectReader::open(object, bucket_.objects.at(object.key));
  if (!checker_.expect(static_cast<bool>(reader), Check::cold, [&] { return reader.error().what; })) return;
  Offset reached = object.base;
  for (std::size_t block = 0; block < reader->blocks(); ++block) {
    const auto run = reader->run(block);
    if (!checker_.expect(static_cast<bool>(run), Check::cold, [&] { return run.error().what; })) return;
    if (!whole) reached = check_batches(partition, reached, run->batches);
  }
  checker_.expect(whole || reached == object.end, Check::covered, [&] { return object.key + " lacks batches"; });
}

// Gives the offset after them.
Offset TierChecker::check_batches(const PartitionId& partition, Offset from, Bytes batches) {
  while (const auto bytes = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*bytes);
    const Checker::Batch* const due = checker_.batch_holding(partition, from);
    const bool same = due != nullptr && due->next == header.next_offset() && due->epoch == header.leader_epoch &&
                      due->crc == record::compute_crc(*bytes) && due->crc == header.crc;
    checker_.expect(same, Check::cold, [&] {
      return fmt::format("{}: the batch at {} is not the one that was committed at {}", folder_text(partition),
                         header.base_offset.value(), from.value());
    });
    from = header.next_offset();
  }
  return from;
}

void TierChecker::fetched(const PartitionId& partition, Offset from, const Fetched& answer) {
  checker_.expect(answer.error_code != wire::ErrorCode::offset_out_of_range || may_be_deleted(partition, from),
                  Check::cold,
                  [&] { return fmt::format("{}: a consumer at {} is reset", folder_text(partition), from.value()); });
  // The checker reads a log only between turns, so the consumer of a busy broker can be ahead of it.
  if (answer.error_code == wire::ErrorCode::none && answer.records)
    check_batches(partition, from, tier::batches_between(*answer.records, Offset{0}, checker_.committed(partition)));
}

void TierChecker::found_by_time(const PartitionId& partition, std::int64_t timestamp, Offset found) {
  if (found >= checker_.committed(partition)) return;
  const Checker::Batch* const holding = checker_.batch_holding(partition, found);
  bool right = holding != nullptr && holding->max_timestamp >= timestamp;
  for (Offset at = log_start(partition); right && at < found;) {
    const Checker::Batch* const earlier = checker_.batch_holding(partition, at);
    right = earlier == holding || earlier->max_timestamp < timestamp || may_be_deleted(partition, earlier->next + -1);
    at = earlier->next;
  }
  checker_.expect(right, Check::cold, [&] {
    return fmt::format("{}: offset {} is not the first at time {}", folder_text(partition), found.value(), timestamp);
  });
}

void TierChecker::read_newest_backups() {
  std::set<std::string> newest;
  for (auto each = bucket_.objects.begin(); each != bucket_.objects.end();) {
    const std::string generation = each->first.substr(0, each->first.find('/'));
    std::vector<std::string> keys;
    const std::string prefix = tier::backups_prefix(generation);
    for (each = bucket_.objects.lower_bound(prefix); each != bucket_.objects.end() && each->first.starts_with(prefix);
         ++each)
      keys.push_back(each->first);
    const tier::BackupListing backups = tier::parse_backup_listing(generation, keys);
    if (!backups.backups.empty() && backups.successors.empty()) newest.insert(backups.backups.back());
    each = bucket_.objects.lower_bound(generation + "/~");
  }
  if (std::exchange(backups_, newest) == newest) return;
  backed_up_ = newest;
  for (const std::string& key : newest) {
    const auto backup = tier::decode_backup(bucket_.objects.at(key), key);
    for (const auto& stored : backup->records) {
      if (!edgelog::broker::is_tier_record(stored.key)) continue;
      const auto record =
          std::get<edgelog::broker::TierRecord>(*edgelog::broker::decode_metadata(stored.key, stored.value));
      if (!record.value->manifest.empty()) objects_of(record.value->manifest, backed_up_);
    }
  }
  for (const std::string& key : backed_up_)
    checker_.expect(bucket_.objects.contains(key), Check::named, [&] { return "the newest backup lacks " + key; });
}

void TierChecker::removing(const std::string& key) {
  read_newest_backups();
  checker_.expect(!backed_up_.contains(key), Check::named, [&] { return key + " of the newest backup is deleted"; });
  const auto parsed = tier::parse_key(key);
  if (!parsed || deleted_topics.contains(parsed->partition.first)) return;
  const Seen& seen = seen_[{parsed->partition.first, parsed->partition.second}];
  checker_.expect(!seen.named.contains(key), Check::named, [&] { return key + " is deleted"; });
}

std::string TierChecker::unfinished(Node& node, edgelog::broker::Partition& partition) {
  const PartitionId& id = partition.id();
  const auto& settings = partition.settings();
  if (!settings.tiered && !node.shard().tier().committed().contains({id.topic, id.index})) return {};
  Seen& seen = seen_[id];
  if (settings.tiered || !seen.goal) seen.goal = partition.committed();  // groups go on committing offsets
  // Both checks go by the start that each replica has now, since a leader may have raised it and lost that before
  // anybody was told. Check::deleted holds it at or above every deletion that was acknowledged.
  if (std::max(seen.tier.end, partition.log_start()) < *seen.goal) return folder_text(id) + " is not uploaded";
  if (settings.tiered || !seen.goal_version) seen.goal_version = seen.tier.version;
  if (!seen.tier.empty() && seen.tier.oldest.base < partition.log_start())
    return folder_text(id) + " has deleted records in the bucket";
  if (settings.local_retention_ms >= 0 && partition.size_bytes() > 0)
    return fmt::format("broker {} keeps {} on its disk", node.id().value(), folder_text(id));
  return {};
}

std::string TierChecker::unfinished(Nodes nodes) {
  for (const auto& node : nodes) {
    if (!node->running()) return "a broker is down";
    if (const auto& notes = node->shard().tier().notes(); !notes.empty()) return notes.front();
    for (edgelog::broker::Partition* const partition : node->shard().store().all())
      if (std::string left = unfinished(*node, *partition); !left.empty()) return left;
  }
  read_newest_backups();
  if (backups_.empty()) return "the bucket has no backup";
  for (const auto& [key, bytes] : bucket_.objects) {
    const auto parsed = tier::parse_key(key);
    if (!parsed) continue;
    const Seen& seen = seen_[{parsed->partition.first, parsed->partition.second}];
    // What the next manifest may yet name goes with that one.
    const bool is_orphan = !seen.named.contains(key) && parsed->version <= seen.goal_version.value_or(0);
    if (is_orphan || deleted_topics.contains(parsed->partition.first)) return key + " stays although nothing names it";
  }
  return {};
}

}  // namespace edgelog::sim::cluster
