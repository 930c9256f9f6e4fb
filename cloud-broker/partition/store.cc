#include "cloud-broker/partition/store.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/partition/compaction_pass.h"
#include "cloud-broker/partition/forecast.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

StoreState::StoreState(port::Disk& disk, StoreConfig config, StoreEvents events)
    : context(disk, std::move(config)), disk_(disk), events_(std::move(events)) {
  ASSERT(context.config.open_files_max >= 64);
  context.require_feature = [this](std::string_view feature) { return require_feature(feature); };
  context.fail = [this](Error error) { fail(std::move(error)); };
}

StoreState::~StoreState() { *alive_ = false; }

Status StoreState::open(Instant now) {
  TRY(disk_.lock(disklog::lock_file));
  TRY(open_identity());
  TRY(recover());
  context.watch_space();
  next_idle_check_ = now + context.config.checkpoint_idle;
  next_maintenance_ = now + context.config.maintenance_interval;
  std::size_t producers = 0;
  for (const auto& [id, partition] : partitions) producers += partition->log().producers().size();
  context.metrics.producer_ids.set(static_cast<std::int64_t>(producers));
  return Ok{};
}

Result<Partition*> StoreState::create(const PartitionId& id, const TopicSettings& settings) {
  const std::string path = disklog::partition_path(id);
  if (partitions.contains(id)) return Error{Code::exists, "create " + path + ": exists"};
  if (const auto gone = removed_.find(id); gone != removed_.end()) {
    if (!std::exchange(gone->second.asked, true)) when_durable([this] { begin_checkpoint(); });
    return Error{Code::exists, "create " + path + ": the partition that had this id is still being removed"};
  }
  // In a cluster the topic exists already, and a replica that holds nothing takes no more than a line of the journal.
  if (!context.config.replicated && !context.has_room(64 << 10)) return context.no_room("create " + path, 64 << 10);
  if (auto names = disk_.list(path); names && !names->empty())
    return Error{Code::exists, "create " + path + ": the partition that had this id is still being removed"};
  auto log = std::make_unique<PartitionLog>(context, id);
  log->create(settings);
  if (!context.config.replicated) log->begin_epoch(context.identity.epoch, {context.identity.node});
  auto& made = partitions[id] = std::make_unique<Partition>(std::move(log));
  context.metrics.partitions.set(static_cast<std::int64_t>(partitions.size()));
  return made.get();
}

Partition* StoreState::find(const PartitionId& id) {
  const auto it = partitions.find(id);
  return it == partitions.end() ? nullptr : it->second.get();
}

void StoreState::remove(const PartitionId& id) {
  const auto it = partitions.find(id);
  if (it == partitions.end()) return;
  PartitionLog& log = it->second->log();
  log.remove();
  removed_[id] = {};
  when_durable([this, id] { removed_[id].round = durable_round_; });
  if (!log.damage().empty()) context.metrics.damaged_partitions.set(context.metrics.damaged_partitions.value() - 1);
  graveyard_.push_back(std::move(it->second));  // a round or checkpoint under way may still name it
  partitions.erase(it);
  context.metrics.partitions.set(static_cast<std::int64_t>(partitions.size()));
}

void StoreState::sweep() {
  if (!round_ && !checkpoint_) graveyard_.clear();
}

void StoreState::fail(Error error) {
  if (failed_) return;
  failed_ = true;
  LOG(error, "disk failure; acknowledging nothing more: {}", error.what);
  if (events_.on_fatal) events_.on_fatal(error);
}

void StoreState::trouble(const Error& error) {
  if (error.code != Code::full) return fail(error);
  if (!context.full) LOG(warning, "commit failed; retrying when there is room: {}", error.what);
  context.set_full(true);
}

Store::Store(std::unique_ptr<StoreState> state) : state_(std::move(state)) {}
Store::~Store() = default;

Result<std::unique_ptr<Store>> Store::open(port::Disk& disk, StoreConfig config, StoreEvents events, Instant now) {
  auto state = std::make_unique<StoreState>(disk, std::move(config), std::move(events));
  TRY(state->open(now));
  return std::unique_ptr<Store>(new Store(std::move(state)));
}

const StoreIdentity& Store::identity() const { return state_->context.identity; }
Status Store::require_feature(std::string_view feature) { return state_->require_feature(feature); }
Status Store::adopt_cluster(const std::string& id) { return state_->adopt_cluster(id); }
Result<Partition*> Store::create(const PartitionId& id, const TopicSettings& settings) {
  return state_->create(id, settings);
}
Partition* Store::find(const PartitionId& id) { return state_->find(id); }
void Store::remove(const PartitionId& id) { state_->remove(id); }

std::vector<Partition*> Store::all() {
  std::vector<Partition*> out;
  for (auto& [id, partition] : state_->partitions) out.push_back(partition.get());
  return out;
}

void Store::end_of_turn() { state_->start_round(); }
void Store::tick(Instant now, WallMillis wall) { state_->tick(now, wall); }
Instant Store::deadline() const { return state_->deadline(); }
void Store::close(std::function<void(Status)> done) { state_->close(std::move(done)); }
void Store::when_durable(std::function<void()> done) { state_->when_durable(std::move(done)); }
void Store::truncate(const PartitionId& id, LogPosition to, std::function<void()> done) {
  state_->truncate(id, to, std::move(done));
}
void Store::restart(const PartitionId& id, Offset base, std::function<void()> done, Offset log_start) {
  state_->restart(id, base, log_start, std::move(done));
}
void Store::save() { state_->save(); }
void Store::pause_compaction(Instant until) { state_->compaction_paused_until = until; }
bool Store::full() const { return state_->context.full; }

std::uint64_t Store::room_bytes() const {
  const auto free = static_cast<std::uint64_t>(metrics().free_bytes.value());
  return free - std::min(free, state_->context.config.free_bytes_min);
}

std::optional<Duration> Store::time_until_full(WallMillis wall) {
  state_->context.watch_space();
  const auto reserve = static_cast<std::int64_t>(state_->context.config.free_bytes_min);
  const bool has_tier = identity().features.contains(wire::tiered_feature);
  std::vector<Growth> growths;
  for (auto& [id, partition] : state_->partitions)
    if (!has_tier || !partition->settings().tiered)  // or the bucket takes what the disk has no room for
      growths.push_back(growth_of(partition->log().segments(), partition->settings(), wall));
  return time_to_fill(growths, full() ? 0 : metrics().free_bytes.value() - reserve);
}

std::optional<WallMillis> Store::newest_append() const {
  std::int64_t newest_ms = -1;
  for (const auto& [id, partition] : state_->partitions)
    for (const Segment& segment : partition->log().segments())
      newest_ms = std::max(newest_ms, segment.info.last_append_ms);
  return newest_ms >= 0 ? std::optional(WallMillis{newest_ms}) : std::nullopt;
}

bool Store::failed() const { return state_->failed(); }
const StoreMetrics& Store::metrics() const { return state_->context.metrics; }

}  // namespace edgelog::broker
