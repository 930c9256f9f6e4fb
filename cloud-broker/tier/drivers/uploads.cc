#include "cloud-broker/tier/drivers/uploads.h"

#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/log.h"

namespace edgelog::broker::tier {

namespace {

constexpr std::size_t uploads_running_max = 8;
constexpr std::uint64_t large_uploads_max = 2;
constexpr int failures_before_problem = 3;
constexpr int reports_before_problem = 10;

Offset uploaded_end(const Partition& partition, const Tier& tier) {
  return std::max(agreed_end(tier, partition.epochs()), partition.log_start());
}

// Compaction has removed records that the copy holds, or records that it never got.
bool is_copy_outdated(Partition& partition, const Tier& tier) {
  return partition.log().compacting_through() > tier.end || tier.bytes > partition.size_bytes();
}

}  // namespace

void Uploads::tick(bool crowded, bool halted) {
  for (auto& paused = environment_.paused; !paused.empty() && paused.begin()->first <= environment_.now;)
    paused.extract(paused.begin()).mapped()();
  news_ = false;
  std::erase_if(progress_, [this](const auto& each) {
    return !std::holds_alternative<Running>(each.second.state) &&
           (environment_.led_replica(each.first) == nullptr || environment_.tier(each.first) == nullptr);
  });
  // The partition that found no room last time comes first, or a busy one would starve those behind it.
  const Tiers& tiers = environment_.tiers;
  auto at = tiers.lower_bound(next_in_turn_);
  bool has_room = !halted;
  for (std::size_t left = tiers.size(); left > 0; --left, ++at) {
    if (at == tiers.end()) at = tiers.begin();
    const auto& [key, tier] = *at;
    Partition* const partition = environment_.led_replica(id_of(key));
    if (partition == nullptr) continue;
    Progress& progress = progress_[partition->id()];
    watch(*partition, tier, progress);
    if (!halted) follow_report(partition->id(), tier, progress);
    const auto* const idle = std::get_if<Idle>(&progress.state);
    if (!has_room || idle == nullptr || idle->until > environment_.now) continue;
    const auto task = due(*partition, tier, progress, crowded);
    if (!task) {
      progress.failures = 0;
      progress.failure.reset();
    } else if (!begin(*partition, tier, *task, progress)) {
      has_room = false;
      next_in_turn_ = key;
    }
  }
}

void Uploads::watch(Partition& partition, const Tier& tier, Progress& progress) const {
  // An earlier leader deleted these, and the bucket may be the only one that knows.
  const Offset deleted = std::min({tier.start, agreed_end(tier, partition.epochs()), partition.last_stable()});
  if (deleted > partition.log_start()) partition.delete_records(deleted);

  const Offset from = uploaded_end(partition, tier);
  const bool seen = std::exchange(progress.seen, true);
  // Records behind an open transaction cannot be uploaded yet, but they wait too.
  if (from >= partition.committed()) return progress.waiting_since.reset();
  if (progress.waiting_since || std::holds_alternative<Reported>(progress.state)) return;
  progress.waiting_since = environment_.wall;
  if (seen) return;
  // A new leader knows only that the record is no older than its segment, and than the last upload.
  const auto segments = partition.log().segments();
  const auto holding = std::ranges::find_if(segments, [from](const Segment& each) { return each.info.end > from; });
  const std::int64_t since_ms =
      std::max(holding != segments.end() ? holding->info.first_append_ms : -1, tier.append_ms);
  if (since_ms >= 0) progress.waiting_since = std::min(environment_.wall, WallMillis{since_ms});
}

void Uploads::follow_report(const PartitionId& id, const Tier& tier, Progress& progress) {
  auto* const reported = std::get_if<Reported>(&progress.state);
  if (reported == nullptr) return;
  if (tier.folder != reported->next.folder || tier.version >= reported->next.version) {
    if (tier == reported->next) environment_.metrics.uploads.add();
    progress.state = Idle{};
    progress.failure.reset();
  } else if (reported->again_at <= environment_.now) {
    reported->again_at = environment_.retry_time(++reported->times + 2);
    if (reported->times >= reports_before_problem)
      progress.failure = Error{Code::timeout, "the controller does not commit the upload"};
    environment_.report(id, reported->next);
  }
}

bool Uploads::is_append_due(Partition& partition, const Tier& tier, const Progress& progress, bool crowded) const {
  const TopicSettings& topic = partition.settings();
  const Offset from = uploaded_end(partition, tier);
  if (topic.uploads_paused || !(tier.whole ? topic.cleanup_compact : topic.tiered) || !progress.waiting_since ||
      from >= partition.last_stable())
    return false;
  // A clock that was set back must not postpone the upload.
  const Duration waited = environment_.wall - *progress.waiting_since;
  if (waited >= environment_.settings.upload_interval || waited < Duration{0}) return true;
  if (tier.whole) return false;
  // Other replicas may rely on what the former generation had uploaded, and a take-over soon sweeps that.
  if (folders_to_search(tier, environment_.parent_generation).size() > 1) return true;
  const PartitionLog& log = partition.log();
  const std::uint64_t stable_bytes = log.bytes_from(from) - log.bytes_from(partition.last_stable());
  return stable_bytes >= environment_.settings.object_bytes || log.unwanted_end(environment_.wall, crowded) > from;
}

std::optional<Task> Uploads::due(Partition& partition, const Tier& tier, const Progress& progress, bool crowded) const {
  if (agreed_end(tier, partition.epochs()) < tier.end) return Task::expire;
  // A manifest in another folder may be swept by that folder's owner.
  if (is_borrowed(tier) || has_gap(partition, tier)) return Task::expire;
  const bool all_here = partition.local_start() == partition.log_start() && partition.last_stable() >= tier.end;
  if (all_here && tier.whole && progress.damaged) return Task::rebuild;
  if (progress.damaged) return Task::repair;
  // What compaction has erased must also leave the copy of a log that gets no more records.
  if (all_here && tier.whole && progress.tidy_at <= environment_.now && tier.bytes > partition.size_bytes() &&
      partition.settings().cleanup_compact && !partition.settings().uploads_paused)
    return Task::rebuild;
  if (progress.tidy_at <= environment_.now && !tier.empty() && partition.log_start() < tier.oldest.end) {
    if (partition.log_start() > tier.oldest.base) return Task::rewrite;
    if (progress.mergeable) return Task::merge;
  }
  if (is_append_due(partition, tier, progress, crowded))
    return tier.whole && is_copy_outdated(partition, tier) ? Task::rebuild : Task::append;
  const bool expires =
      !tier.empty() && (partition.log_start() >= tier.oldest.end ||
                        retention_of(partition, tier, environment_.wall).takes(tier.oldest, tier.bytes));
  return expires ? std::optional(Task::expire) : std::nullopt;
}

bool Uploads::begin(Partition& partition, const Tier& tier, Task task, Progress& progress) {
  const Settings& settings = environment_.settings;
  const std::uint64_t to_write = task == Task::expire   ? 0
                                 : task == Task::append ? partition.log().bytes_from(tier.end)
                                                        : tier.bytes + partition.size_bytes();
  const std::uint64_t reserved = std::min(to_write, settings.object_stored_bytes);
  if (running_ >= uploads_running_max || paced_until_ > environment_.now ||
      reserved_bytes_ + reserved > large_uploads_max * settings.object_stored_bytes)
    return false;
  ++running_;
  reserved_bytes_ += reserved;
  progress.state = Running{};
  if (task == Task::rewrite || task == Task::merge || task == Task::rebuild) {
    const std::int64_t span_ms = retention_of(partition, tier, environment_.wall).span_ms(settings);
    progress.tidy_at = environment_.now + std::min(settings.upload_interval, milliseconds(span_ms));
  }
  const Order order{partition.id(), tier, task, std::exchange(progress.damaged, std::nullopt).value_or(Offset{-1})};
  const auto done = [this, id = partition.id(), task, reserved, began = environment_.wall](Result<Uploaded> outcome) {
    --running_;
    reserved_bytes_ -= reserved;
    ended(id, task, began, std::move(outcome));
  };
  std::make_shared<Upload>(environment_, order, done)->start();
  return true;
}

void Uploads::ended(const PartitionId& id, Task task, WallMillis began, Result<Uploaded> outcome) {
  news_ = true;
  Progress& progress = progress_.at(id);
  if (!outcome) {
    progress.state = Idle{environment_.retry_time(++progress.failures)};
    if (outcome.error().code == Code::closed) return;
    if (progress.failures == failures_before_problem)
      LOG(warning, "{}: the upload failed and is retried; its records stay on disk: {}", environment_.name(id),
          outcome.error().what);
    progress.failure = std::move(outcome).error();
    return;
  }
  if (std::exchange(progress.failures, 0) >= failures_before_problem)
    LOG(info, "{}: uploads work again", environment_.name(id));
  progress.failure.reset();
  progress.mergeable = outcome->mergeable;
  if (outcome->caught_up && progress.waiting_since) progress.waiting_since = began;
  if (task == Task::repair) environment_.metrics.repairs.add();
  if (const std::uint64_t rate = environment_.settings.copy_bytes_per_second; rate > 0)
    paced_until_ = std::max(paced_until_, environment_.now) +
                   milliseconds(static_cast<std::int64_t>(outcome->stored_bytes * 1000 / rate));
  if (outcome->next)
    progress.state = Reported{std::move(*outcome->next)};
  else
    progress.state = Idle{environment_.retry_time(failures_before_problem)};
}

void Uploads::repair(const PartitionId& partition, Offset damaged) { progress_[partition].damaged = damaged; }

Uploads::Backlog Uploads::backlog(Partition& partition, const Tier& tier) const {
  Backlog backlog{partition.log().bytes_from(uploaded_end(partition, tier)), 0, {}};
  const auto found = progress_.find(partition.id());
  if (found == progress_.end()) return backlog;
  const Progress& progress = found->second;
  if (progress.waiting_since)
    backlog.age_ms = std::max<std::int64_t>(0, to_millis(environment_.wall - *progress.waiting_since));
  const bool lasts = progress.failures >= failures_before_problem || std::holds_alternative<Reported>(progress.state);
  if (progress.failure && lasts) backlog.problem = progress.failure->what;
  return backlog;
}

}  // namespace edgelog::broker::tier
