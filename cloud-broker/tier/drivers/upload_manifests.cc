// The steps of an upload that read and write manifests and pages, and go on where the bucket has lost one.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/tier/drivers/upload.h"
#include "cloud-broker/tier/timeline.h"
#include "common/base/log.h"

namespace edgelog::broker::tier {

// NOLINTNEXTLINE(misc-no-recursion): each call comes from the bucket's completion, not from the one before.
void Upload::load(const std::string& key, const Bucket::Done<Manifest>& done, int attempt) {
  get_manifest(environment_.bucket, key, [self = shared_from_this(), key, done, attempt](Result<Manifest> loaded) {
    if (loaded) return done(std::move(loaded));
    if (!is_damage(loaded.error())) return self->fail(std::move(loaded).error());
    attempt < damage_confirmations ? self->load(key, done, attempt + 1) : done(std::move(loaded));
  });
}

// In a recovery, other replicas may have begun their disks where the newest manifest of the former folder ends. Nobody
// searches that folder once the new one has a manifest, so the first must list all those records (T9).
void Upload::find_former_end(Keys folders) {
  const auto found = [self = shared_from_this()](const Result<std::optional<Manifest>>& newest) {
    if (!newest) return self->fail(newest.error());
    const Partition* const log = self->partition();
    if (log == nullptr) return;
    if (!*newest) return self->begin();
    self->upload_at_least(common_end({(*newest)->epochs, (*newest)->end}, {log->epochs(), log->end()}));
  };
  list_all(environment_.bucket, std::move(folders), [self = shared_from_this(), found](const Result<Keys>& keys) {
    if (!keys) return self->fail(keys.error());
    const auto any = [](const Manifest&) { return true; };
    get_first_manifest(self->environment_.bucket, manifests_after(*keys, self->order_.latest.version), any, found);
  });
}

void Upload::upload_at_least(Offset end) {
  const Partition& log = *environment_.led_replica(order_.partition);
  if (end <= std::max(order_.latest.end, log.log_start())) return begin();
  if (log.last_stable() < end)
    return fail({Code::timeout, fmt::format("a transaction is still open at offset {}", log.last_stable().value())});
  at_least_ = end;
  order_.task = Task::append;
  begin();
}

// The manifest is read from the bucket each time, so a broker with another bucket than its predecessor adds nothing.
// A manifest counts as lost only in a bucket that has other objects of its folder.
void Upload::load_latest() {
  load(order_.latest.manifest, [self = shared_from_this()](Result<Manifest> latest) {
    if (latest) {
      if (self->is_outdated(*latest))
        self->order_.task = Task::rebuild;
      else
        self->manifest_ = std::move(*latest);
      return self->expire();
    }
    self->find_newer(latest.error());
  });
}

// After a recovery or on a copied disk the metadata is older than the bucket, where a later manifest has replaced the
// one that it names. That one lists the same records, provided that it follows the same epochs (T9).
void Upload::find_newer(const Error& why) {
  const auto reaches_disk = [self = shared_from_this()](const Manifest& manifest) {
    const Partition* const log = self->environment_.led_replica(self->order_.partition);
    return log != nullptr && log->local_start() > log->log_start() &&
           common_end({manifest.epochs, manifest.end}, {log->epochs(), log->end()}) >= log->local_start();
  };
  const auto found = [self = shared_from_this(), why](Result<std::optional<Manifest>> newer) {
    newer ? self->replace_lost(why, std::move(*newer)) : self->fail(newer.error());
  };
  const Keys folders = folders_to_search(order_.latest, environment_.parent_generation);
  list_all(environment_.bucket, folders, [self = shared_from_this(), folders, reaches_disk, found](const auto& keys) {
    Bucket& bucket = self->environment_.bucket;
    if (!keys) return self->fail(keys.error());
    if (!keys->empty())
      return get_first_manifest(bucket, manifests_after(*keys, self->order_.latest.version), reaches_disk, found);
    self->fail({Code::not_found,
                fmt::format("{} has nothing below {}. Correct `url` under [remote], or put the objects back. If they "
                            "are lost, turn the topic's tiering off with remote.log.delete.on.disable=true, and on "
                            "again with remote.log.delete.on.disable=false",
                            bucket.name(), folders.back())});
  });
}

// The copy of a compacted log must not keep the values that compaction has erased since.
bool Upload::is_outdated(const Manifest& latest) const {
  Partition* const log = environment_.led_replica(order_.partition);
  return order_.latest.whole && order_.task == Task::append && log != nullptr && log->last_stable() >= latest.end &&
         log->log().compacting_through() > latest.compacted;
}

// What this broker still has is uploaded again. The scrub names the rest.
void Upload::replace_lost(const Error& why, std::optional<Manifest> newer) {
  const Partition* const log = partition();
  if (log == nullptr) return;
  const Tier& lost = order_.latest;
  const Tier* const committed = environment_.tier(order_.partition);
  if (committed == nullptr || committed->manifest != lost.manifest)
    return fail({Code::closed, "another upload was committed meanwhile"});
  const Offset end = agreed_end(lost, log->epochs());
  if (log->last_stable() < end || (!newer && has_gap(*log, lost))) return fail(why);
  if (newer) {
    LOG(warning, "{}: continuing from {}, which is newer than the metadata", environment_.name(order_.partition),
        newer->key);
    manifest_ = std::move(*newer);
    cut_at(manifest_, log->local_start());
    manifest_.writers.clear();
  } else {
    const Offset kept_from = std::min(log->local_start(), end);
    LOG(error, "{}: the bucket has lost the manifest, so the records from offset {} are uploaded again: {}",
        environment_.name(order_.partition), kept_from.value(), why.what);
    manifest_ = stand_in(lost, kept_from);
    lost_pages_.insert(lost.manifest);
  }
  reshaped_ = true;
  order_.task = Task::rebuild;
  expire();
}

// A page that is lost stays in the manifest until retention takes it.
void Upload::open(std::size_t page) {
  load(manifest_.entries[page].key, [self = shared_from_this(), page](const Result<Manifest>& listed) {
    if (listed)
      open_page(self->manifest_, page, *listed);
    else
      self->lost_pages_.insert(self->manifest_.entries[page].key);
    self->reshaped_ = self->reshaped_ || (listed && page == 0);
    self->expire();
  });
}

void Upload::put_twice(const Manifest& manifest, std::function<void()> then) {
  put(spare_key(manifest.key), encode(manifest),
      [self = shared_from_this(), key = manifest.key, bytes = encode(manifest), then = std::move(then)] {
        self->put(key, bytes, then);
      });
}

}  // namespace edgelog::broker::tier
