#include "cloud-broker/tier/drivers/catch_up.h"

#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/timeline.h"
#include "common/base/log.h"
#include "common/record/check.h"

// NOLINTBEGIN(misc-no-recursion): each call comes from a completion, not from the one before.
namespace edgelog::broker::tier {
namespace {

Result<std::vector<Run>> runs_of(const Entry& object, Buffer stored, Offset from) {
  const auto reader = TAKE(ObjectReader::open(object, std::move(stored)));
  std::vector<Run> runs;
  for (std::size_t block = 0; block < reader.blocks(); ++block) {
    auto run = TAKE(reader.run(block, from));
    if (!run.batches.empty()) runs.push_back(std::move(run));
  }
  return runs;
}

Error replica_unusable() { return {Code::io, "the replica was removed, or its disk refuses the records"}; }

}  // namespace

bool is_behind(const Partition& replica, const Manifest& manifest) {
  const bool is_empty = replica.local_start() == replica.end();
  // A crash during a catch-up leaves a replica without epochs.
  if (is_empty && replica.epochs().empty()) return manifest.end > Offset{0} && replica.end() <= manifest.end;
  if (replica.end() >= manifest.end) return false;
  return replica.end() == Offset{0} ||
         common_end({replica.epochs(), replica.end()}, {manifest.epochs, manifest.end}) == replica.end();
}

void find_newest_manifest(Bucket& bucket, const Tier& tier, Keys folders, Bucket::Done<std::optional<Manifest>> done) {
  const auto found = [&bucket, tier, done = std::move(done)](Result<std::optional<Manifest>> newest) {
    if (newest && !*newest && !tier.manifest.empty() && !tier.whole) {
      *newest = stand_in(tier, tier.end);
      (*newest)->epochs = {{tier.epoch, tier.start, {}}};
    }
    if (!newest || !*newest || !tier.whole) return done(std::move(newest));
    get_opened(
        bucket, (*newest)->key, [](const Entry&) { return true; },
        [done](Result<Manifest> opened) { opened ? done(std::optional(std::move(*opened))) : done(opened.error()); });
  };
  list_all(bucket, std::move(folders), [&bucket, tier, found](const Result<Keys>& keys) {
    if (!keys) return found(keys.error());
    Keys candidates = manifests_after(*keys, tier.version);
    if (!tier.manifest.empty()) candidates.push_back(tier.manifest);
    get_first_manifest(bucket, std::move(candidates), [](const Manifest&) { return true; }, found);
  });
}

void CatchUp::start(Bucket& bucket, Store& store, Order order, Bucket::Done<Ok> done) {
  const auto self = std::make_shared<CatchUp>(bucket, store, std::move(order), std::move(done));
  const std::string& key = self->order_.manifest.producers;
  if (self->order_.whole) return self->download(0);
  if (key.empty()) return self->begin_behind({});
  bucket.get(key, std::nullopt, [self, key](const Result<Buffer>& stored) {
    const auto producers = stored ? decode_producers(*stored, key) : stored;
    if (!producers && !is_damage(producers.error())) return self->done_(producers.error());
    if (!producers) LOG(warning, "batches that producers repeat may be stored twice: {}", producers.error().what);
    self->begin_behind(producers ? *producers : Buffer());
  });
}

void CatchUp::restart_at(Offset base, std::function<void(Partition&)> then) {
  const auto restarted = [self = shared_from_this(), base, then = std::move(then)] {
    Partition* const partition = self->store_.find(self->order_.partition);
    if (partition == nullptr || !partition->damage().empty() || partition->end() != base ||
        !partition->epochs().empty())
      return self->done_(replica_unusable());
    self->restarted_ = true;
    then(*partition);
  };
  // Readers of a compacted log never look into the bucket.
  store_.restart(order_.partition, base, restarted, order_.whole ? base : order_.manifest.start);
}

void CatchUp::begin_behind(const Buffer& producers) {
  restart_at(order_.manifest.end, [self = shared_from_this(), producers](Partition& partition) {
    const auto taken = producers.empty() ? Result<Offset>(partition.end()) : partition.take_producers(producers, true);
    if (!taken) return self->done_(taken.error());
    for (const disklog::EpochStart& each : self->order_.manifest.epochs)
      if (each.epoch > partition.position().epoch) partition.add_marker({each.epoch, each.start, self->order_.voters});
    self->finish();
  });
}

// An object that is lost costs only the records that it held.
void CatchUp::download(std::size_t entry) {
  const std::vector<Entry>& entries = order_.manifest.entries;
  for (; entry < entries.size() && (entries[entry].page || entries[entry].end <= order_.manifest.start); ++entry)
    if (entries[entry].end > order_.manifest.start && order_.on_loss) order_.on_loss(entries[entry]);
  if (entry == entries.size()) return restarted_ ? finish() : begin_behind({});
  const auto runs = std::make_shared<Result<Runs>>(Runs());
  const auto decoded = [self = shared_from_this(), entry, runs] {
    if (*runs) return self->take_runs(entry, std::make_shared<Runs>(std::move(**runs)));
    if (!is_damage(runs->error())) return self->done_(runs->error());
    if (++self->damaged_downloads_ < damage_confirmations) return self->download(entry);
    LOG(error, "the records of an object are lost: {}", runs->error().what);
    if (self->order_.on_loss) self->order_.on_loss(self->order_.manifest.entries[entry]);
    self->take_runs(entry, std::make_shared<Runs>());
  };
  bucket_.get(entries[entry].key, std::nullopt, [self = shared_from_this(), entry, runs, decoded](Result<Buffer> got) {
    const auto decode = [self, entry, runs, stored = std::make_shared<Result<Buffer>>(std::move(got))] {
      const Manifest& manifest = self->order_.manifest;
      *runs = *stored ? runs_of(manifest.entries[entry], std::move(**stored), manifest.start) : stored->error();
    };
    self->bucket_.compute(decode, decoded);
  });
}

void CatchUp::take_runs(std::size_t entry, const std::shared_ptr<Runs>& runs) {
  damaged_downloads_ = 0;
  if (runs->empty()) return download(entry + 1);
  const auto append_all = [self = shared_from_this(), entry, runs](Partition& partition) {
    for (const Run& run : *runs)
      if (Status appended = self->append_run(partition, run); !appended) return self->done_(std::move(appended));
    self->store_.when_durable([self, entry] { self->download(entry + 1); });
  };
  if (!restarted_)
    return restart_at(std::min(order_.manifest.start, record::parse_header(runs->front().batches)->base_offset),
                      append_all);
  Partition* const partition = store_.find(order_.partition);
  partition != nullptr ? append_all(*partition) : done_(replica_unusable());
}

Status CatchUp::append_run(Partition& partition, const Run& run) const {
  for (Bytes rest = run.batches; const auto batch = record::next_batch(rest);) {
    const LeaderEpoch epoch = record::parse_header(*batch)->leader_epoch;
    if (epoch > partition.position().epoch) partition.add_marker({epoch, partition.end(), order_.voters});
    if (partition.append_replicated(*batch, run.append_ms) != 0) return replica_unusable();
  }
  return Ok{};
}

void CatchUp::finish() {
  Partition* const partition = store_.find(order_.partition);
  if (partition == nullptr) return done_(replica_unusable());
  // Replicas that copy this one are given the producers as of its start or later.
  if (partition->local_start() > Offset{0})
    if (Status written = partition->log().write_ending(); !written) return done_(std::move(written));
  store_.save();
  store_.when_durable([self = shared_from_this()] { self->done_(Ok{}); });
}

}  // namespace edgelog::broker::tier
// NOLINTEND(misc-no-recursion)
