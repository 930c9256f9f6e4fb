// The steps of an upload, from the latest manifest to the next. Each object is stored before anything that names it
// (T5).
#include "cloud-broker/tier/drivers/upload.h"

#include <fmt/format.h>

#include <utility>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker::tier {

Upload::Upload(Environment& environment, Order order, Done done)
    : environment_(environment), order_(std::move(order)), done_(std::move(done)) {}

Partition* Upload::partition() const {
  Partition* const partition = environment_.led_replica(order_.partition);
  if (partition != nullptr && partition->leader_epoch() == epoch_) return partition;
  fail({Code::closed, "this broker no longer leads the partition"});
  return nullptr;
}

void Upload::put(const std::string& key, Buffer bytes, std::function<void()> then) {
  const bool is_long = order_.latest.whole || order_.task == Task::rebuild || at_least_ > order_.latest.end;
  const bool has_stored = std::exchange(outcome_.stored_bytes, outcome_.stored_bytes + bytes.size()) > 0;
  if (is_long && has_stored) return put_with_retries(key, std::make_shared<Buffer>(std::move(bytes)), then, 1);
  environment_.bucket.put(key, std::move(bytes), [self = shared_from_this(), then = std::move(then)](Status stored) {
    stored ? then() : self->fail(std::move(stored).error());
  });
}

// An upload of a whole log may have thousands of objects, and would never end if one failure made it begin again.
// NOLINTNEXTLINE(misc-no-recursion): each call comes from the bucket's completion, not from the one before.
void Upload::put_with_retries(const std::string& key, const std::shared_ptr<Buffer>& bytes,
                              const std::function<void()>& then, int attempt) {
  constexpr int attempts_max = 8;
  environment_.bucket.put(key, *bytes, [self = shared_from_this(), key, bytes, then, attempt](Status stored) {
    if (stored) return then();
    if (attempt == attempts_max) return self->fail(std::move(stored).error());
    self->environment_.paused.emplace(self->environment_.retry_time(attempt), [self, key, bytes, then, attempt] {
      if (self->partition() != nullptr) self->put_with_retries(key, bytes, then, attempt + 1);
    });
  });
}

void Upload::start() {
  epoch_ = environment_.led_replica(order_.partition)->leader_epoch();
  reshaped_ = is_borrowed(order_.latest);
  Keys folders = folders_to_search(order_.latest, environment_.parent_generation);
  folders.size() > 1 && !order_.latest.whole ? find_former_end(std::move(folders)) : begin();
}

void Upload::begin() {
  const Partition& log = *environment_.led_replica(order_.partition);
  if (has_gap(log, order_.latest))
    return find_newer({Code::not_found, fmt::format("no manifest lists the records below offset {}, where this "
                                                    "broker's disk begins",
                                                    log.local_start().value())});
  order_.latest.manifest.empty() || order_.task == Task::rebuild ? expire() : load_latest();
}

void Upload::expire() {
  Partition* const log = partition();
  if (log == nullptr) return;
  const Offset agreed = agreed_end(order_.latest, log->epochs());
  if (agreed < order_.latest.end) {
    cut_at(manifest_, agreed);
    // Nothing else changes with a cut, so that the controller sees it and sets the rest aside (T7).
    if (order_.task != Task::rebuild) order_.task = Task::expire;
  }
  drop_below(manifest_, log->log_start());
  const Offset retained = retained_start(manifest_, retention_of(*log, order_.latest, environment_.wall));
  log->delete_records(std::min(retained, log->last_stable()));
  drop_below(manifest_, log->log_start());
  for (const Offset needed : {manifest_.start, order_.damaged}) {
    const auto entry = entry_holding(manifest_, needed);
    if (entry && manifest_.entries[*entry].page && !lost_pages_.contains(manifest_.entries[*entry].key))
      return open(*entry);
  }
  choose(*log);
}

void Upload::choose(Partition& log) {
  const std::vector<Entry>& entries = manifest_.entries;
  std::optional<Stretch> old;
  switch (order_.task) {
    case Task::append:
    case Task::rebuild:
      until_ = log.last_stable();  // T1
      replaced_ = {entries.size(), 0};
      outcome_.caught_up = manifest_.end >= until_;
      if (outcome_.caught_up) break;
      begin_object(manifest_.end);
      return read_disk(false);
    case Task::expire: break;
    case Task::rewrite:
      if (!entries.empty() && entries.front().base < manifest_.start) old = Stretch{0, 1};
      break;
    case Task::merge:
      old = mergeable(manifest_, retention_of(log, order_.latest, environment_.wall), environment_.settings);
      break;
    case Task::repair:
      if (const auto damaged = entry_holding(manifest_, order_.damaged)) old = Stretch{*damaged, 1};
      break;
  }
  if (!old || entries[old->first].page) return store_pages();
  replaced_ = *old;
  until_ = entries[old->first + old->count - 1].end;
  begin_object(std::max(entries[old->first].base, manifest_.start));
  // Compaction may have taken values from the disk whose successors are not in the bucket yet.
  const bool is_here = !order_.latest.whole && builder_->end() >= log.local_start();
  is_here ? read_disk(false) : read_bucket(old->first);
}

// The partition knows its producers as they are now. Those that have written since `end` are set back by their recent
// batches, or else by the batches that this upload has seen.
void Upload::store_producers() {
  const Partition* const log = partition();
  if (log == nullptr) return;
  ProducerId last;
  const auto bytes = std::make_shared<Buffer>(log->producers_after(ProducerId{INT64_MIN}, INT32_MAX, last));
  const auto set_back = [self = shared_from_this(), bytes] {
    if (const auto present = Producers::restore(*bytes)) self->producers_.take_over(*present, self->manifest_.end);
    *bytes = encode_producers(self->producers_.snapshot(), self->manifest_.end);
  };
  environment_.bucket.compute(set_back, [self = shared_from_this(), bytes] {
    self->manifest_.producers.clear();
    if (self->producers_.size() == 0 && self->producers_.transactions().empty()) return self->store_pages();
    self->manifest_.producers = self->fresh_key(KeyKind::producers);
    self->put(self->manifest_.producers, std::move(*bytes), [self] { self->store_pages(); });
  });
}

void Upload::store_pages() {
  const auto page = fold_page(manifest_, environment_.settings, fresh_key(KeyKind::page));
  if (!page) return store_manifest();
  put_twice(*page, [self = shared_from_this()] { self->store_pages(); });
}

void Upload::store_manifest() {
  Partition* const log = partition();
  if (log == nullptr) return;
  const Retention retention = retention_of(*log, order_.latest, environment_.wall);
  outcome_.mergeable = mergeable(manifest_, retention, environment_.settings).has_value();
  const Tier& latest = order_.latest;
  if (outcome_.stored_bytes == 0 && !reshaped_ && manifest_.start == latest.start && manifest_.end == latest.end)
    return done_(outcome_);
  manifest_.key = fresh_key(KeyKind::manifest);
  manifest_.epochs.clear();
  for (const disklog::EpochStart& epoch : log->epochs())
    if (epoch.start < manifest_.end || manifest_.epochs.empty()) manifest_.epochs.push_back(epoch);
  ASSERT(manifest_.end <= std::max({log->last_stable(), log->log_start(), latest.end}));  // T1
  outcome_.next = successor(latest, manifest_, epoch_);
  manifest_.compacted = std::max(manifest_.compacted, log->log().compacting_through());
  add_markers(manifest_.writers, log->producers().transactions(), manifest_.end);
  forget_writers(manifest_.writers, outcome_.next->empty() ? environment_.wall.value() : outcome_.next->append_ms);
  put_twice(manifest_, [self = shared_from_this()] { self->done_(self->outcome_); });
}

}  // namespace edgelog::broker::tier
