#include "cloud-broker/server/tiering/tier_service.h"

#include <utility>

#include "cloud-broker/controller/deleted.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/server/tiering/tier_state.h"
#include "common/base/log.h"
#include "common/wire/features.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {

namespace {
// Each look at the uploads visits all partitions, so with many of them one look serves several events.
constexpr Duration look_pause_per_partition = microseconds(20);
constexpr const char* no_bucket_text = "The controller has no bucket. Set `url` under [remote] on every broker.";
}  // namespace

TierService::State::State(World& shard, InternalLog& internal, Replication* brokers, tier::Bucket* configured,
                          std::uint64_t seed, std::function<void()> turn_soon)
    : world(shard),
      log(internal),
      cluster(brokers),
      bucket(configured, metrics, std::move(turn_soon)),
      environment{bucket,
                  world.settings.tier,
                  world.store,
                  tiers,
                  metrics,
                  Prng(seed),
                  [this](const PartitionId& id) { return knew_metadata && world.cluster.leading(id) == Leading::yes; },
                  [this](const PartitionId& id) { return name_of(id); },
                  [this](const PartitionId& id, const Tier& next) {
                    cluster != nullptr ? cluster->report_upload(id, next) : folders.commit(id, next, environment.wall);
                  }},
      cold_reads(environment, [this](const PartitionId& id) { world.fetches.loaded(id); }),
      generations(world, log, cluster, seed + 1),
      backups(world, generations, bucket, sweeper,
              std::min(tier::claim_interval_max, world.settings.tier.upload_interval), seed + 2) {}

// The controller's own state is ahead of what is committed, so it must not decide what leaves a disk (T1).
void TierService::State::follow_metadata() {
  Partition& metadata = world.metadata.partition();
  const auto take = [this](const ReplayedRecord& stored) -> Status {
    const auto record = is_tier_record(stored.key) ? decode_metadata(stored.key, stored.value) : std::nullopt;
    if (!record) return Ok{};
    const auto& changed = std::get<TierRecord>(*record);
    const PartitionId id = tier::id_of(changed.partition);
    const Tier* const before = environment.tier(id);
    if (knew_metadata && !changed.value && before != nullptr && !before->whole)
      closed_ends[id] = std::max(closed_ends[id], before->end);
    apply(tiers, changed);
    return Ok{};
  };
  // MetadataLog reports a log that is damaged, or holds what this version does not know.
  for (applied = std::max(applied, metadata.log_start()); applied < metadata.committed();) {
    const auto next = log.replay_some(metadata, applied, metadata.committed(), take);
    if (!next) return;
    applied = *next;
  }
}

bool TierService::State::has_current_metadata() const {
  return applied >= world.metadata.partition().committed() && (cluster == nullptr || cluster->has_all_metadata());
}

// The partitions take four fifths of the space that they could have.
bool TierService::State::is_crowded() const {
  std::uint64_t used = 0;
  for (const Partition* const partition : world.store.all()) used += partition->size_bytes();
  return world.store.full() || 4 * world.store.room_bytes() < used;
}

// Replicas begin at different offsets. Each gives up what it lacks below `end`, and the highest log start spreads
// (K20). False: not yet.
bool TierService::State::drop_history(Partition& partition, Offset end) {
  if (partition.log().truncating()) return false;
  partition.log().release_below(partition.local_start());  // or a trim that still waits would open a new gap
  const Offset start = std::min(end, partition.local_start());
  if (start <= partition.log_start()) return true;
  // T4: the topic still exists, and its tiering was turned off.
  ASSERT(world.metadata.current() && world.controller.find(partition.id().topic) != nullptr);
  if (!partition.delete_records(start)) return false;
  LOG(info, "{}: tiering was turned off, so the log starts at {} now", name_of(partition.id()), start.value());
  return true;
}

// The closing of its folder tells a replica, even if tiering is on again by now. One that was down at the time goes by
// the topic's settings, but only once it leads: a follower may have begun a new copy while its settings were old (T4).
// Until the folder is closed the log start stays, or an upload would delete what is about to be set aside (T7).
void TierService::State::drop_histories() {
  // A deletion closes the folder too. Only the topics tell which it was, and they can be a turn behind the folders.
  if (!world.metadata.current()) return;
  std::erase_if(closed_ends, [this](const auto& each) {
    Partition* const partition = environment.whole_replica(each.first);
    return partition == nullptr || world.controller.find(each.first.topic) == nullptr ||
           drop_history(*partition, each.second);
  });
  if (!has_current_metadata()) return;
  for (Partition* const partition : world.store.all())
    if (partition->settings().drops_history && environment.led_replica(partition->id()) != nullptr &&
        environment.tier(partition->id()) == nullptr && world.controller.find(partition->id().topic) != nullptr)
      drop_history(*partition, partition->local_start());
}

// A restore may abort the newest transactions. It needs their decisions, and the values that they replaced.
void TierService::State::delay_compactions() {
  constexpr std::int64_t upload_intervals = 3;
  const std::int64_t delay_ms = upload_intervals * to_millis(world.settings.tier.upload_interval);
  for (const auto& [key, tier] : tiers) {
    Partition* const partition = tier.whole ? environment.whole_replica(tier::id_of(key)) : nullptr;
    if (partition == nullptr) continue;
    if (key.first != wire::transaction_topic_id && partition->producers().transactions().empty()) continue;
    TopicSettings settings = partition->settings();
    settings.min_compaction_lag_ms =
        std::max(settings.min_compaction_lag_ms, std::min(delay_ms, settings.max_compaction_lag_ms));
    partition->set_settings(settings);
  }
}

void TierService::State::follow_generation(At at) {
  generations.end_of_turn(at, has_current_metadata());
  halted = generations.obstacle(bucket.name());
  const std::vector<std::string>& borrowed = generations.current().borrowed;
  environment.parent_generation = borrowed.empty() ? "" : borrowed.back();
  backups.end_of_turn(at, take_overs.inherited());
  if (!backups.may_delete()) sweeper.tick(false);  // T8
}

void TierService::State::tick() {
  const bool current = has_current_metadata();
  const bool works = bucket.configured() && halted.empty();
  knew_metadata = knew_metadata || current;
  bucket.expect_empty(current && std::ranges::all_of(tiers, [](const auto& each) { return each.second.version == 0; }));
  drop_histories();
  delay_compactions();
  folders.align(works, generations.current().name, environment.wall);
  crowded = !tiers.empty() && is_crowded();
  if (works && knew_metadata) trims.tick(crowded);
  if (works) scrub.tick();
  sweeper.tick(works && folders.controls() && backups.may_delete());
  cold_reads.tick();
  recoveries.tick();
  if (!bucket.configured()) return;
  const At at{environment.now, environment.wall};
  overdue_objects.tick();
  take_overs.tick(at);
  deleted_topics.tick(at);
  undeletions.tick(at);
  holes.tick();
}

TierService::TierService(World& world, InternalLog& log, Replication* cluster, tier::Bucket* bucket, std::uint64_t seed,
                         std::function<void()> turn_soon)
    : state_(std::make_unique<State>(world, log, cluster, bucket, seed, std::move(turn_soon))) {}

TierService::~TierService() = default;

void TierService::end_of_turn(At at) {
  State& state = *state_;
  if (state.stopped || !in_use()) return;
  state.environment.now = at.now;
  state.environment.wall = at.wall;
  const Offset applied = state.applied;
  state.follow_metadata();
  state.bucket.end_of_turn();
  if (state.bucket.configured()) state.follow_generation(at);
  state.folders.close_unused(at.wall);
  const bool ticks = state.tick_at <= at.now;
  if (ticks) {
    state.tick_at = at.now + std::min(seconds(1), Duration{state.world.settings.tier.upload_interval.value() / 4});
    state.tick();
  }
  if (ticks || ((state.uploads.has_news() || state.applied != applied) && state.uploads_at <= at.now)) {
    state.uploads_at = at.now + Duration{look_pause_per_partition.value() * std::ssize(state.tiers)};
    state.uploads.tick(state.crowded, !state.bucket.configured() || !state.halted.empty());
  } else if (state.applied != applied) {
    state.uploads.note_news();
  }
  if (ticks) state.survey();
}

// Without it, a broker does no work for the tier at all.
bool TierService::in_use() const {
  return state_->bucket.configured() || state_->world.controller.features().contains(wire::tiered_feature);
}

Instant TierService::deadline() const {
  if (state_->stopped || !in_use()) return never;
  const Instant next = std::min({state_->tick_at, state_->generations.deadline(), state_->backups.deadline()});
  return state_->uploads.has_news() ? std::min(next, state_->uploads_at) : next;
}

void TierService::stop() {
  state_->stopped = true;
  state_->bucket.stop();
}

void TierService::take_over(TakeOver what, MetadataLog::Done done) {
  if (!state_->bucket.configured()) return done(wire::ErrorCode::none, {});
  state_->take_overs.request(what, std::move(done));
}

void TierService::undelete(const std::string& id, const std::string& name, const MetadataLog::Done& done) {
  if (!state_->bucket.configured()) return done(wire::ErrorCode::policy_violation, no_bucket_text);
  state_->undeletions.undelete(id, name, done);
}

void TierService::purge(const std::vector<std::string>& ids, MetadataLog::Done done) {
  if (!state_->bucket.configured()) return done(wire::ErrorCode::policy_violation, no_bucket_text);
  state_->deleted_topics.purge(ids, std::move(done));
}

std::string TierService::deleted_text(std::string_view topic, WallMillis wall) const {
  return asides_text(state_->world, state_->world.controller.asides(), topic, wall);
}

std::int64_t TierService::overdue_events(const PartitionId& partition) const {
  return state_->overdue_objects.events(partition);
}

void TierService::uploaded(const PartitionId& partition, const Tier& next) {
  if (!state_->stopped && state_->halted.empty()) state_->folders.commit(partition, next, state_->environment.wall);
}

void TierService::continuity_confirmed(const std::string& generation) {
  if (!state_->stopped) state_->take_overs.continuity_confirmed(generation);
}

// Only the committed metadata says which partitions have a history.
bool TierService::is_caught_up(const PartitionId& partition, const tier::Replacement& replacement) {
  if (!state_->bucket.configured() || partition.topic == metadata_topic_id) return true;
  return state_->has_current_metadata() && state_->recoveries.is_caught_up(partition, replacement);
}

const Tier* TierService::history(const PartitionId& partition) const {
  const Tier* const tier = state_->environment.tier(partition);
  return tier != nullptr && !tier->whole ? tier : nullptr;
}

MetadataDecision TierService::create_topic(NewTopic wanted, bool on_demand, Instant now) {
  World& world = state_->world;
  if (auto why = on_demand ? state_->held_names.refuse(wanted.name, now) : std::nullopt)
    return {wire::ErrorCode::policy_violation, std::move(*why), std::nullopt};
  // Sites keep their partitions, so a successor with fewer would leave them blocked.
  if (const auto deleted = wanted.partitions == -1 ? last_deleted(world.controller, wanted.name) : std::nullopt)
    wanted.partitions = deleted->partitions;
  if (state_->bucket.configured() && world.settings.tier.tier_new_topics)
    wanted.config = tiered_by_default(wanted.name, std::move(wanted.config));
  return world.controller.create(wanted, world.metadata.fresh_id());
}

tier::ColdReads& TierService::cold_reads() { return state_->cold_reads; }
const Tiers& TierService::committed() const { return state_->tiers; }
Offset TierService::committed_end() const { return state_->applied; }
const tier::Metrics& TierService::metrics() const { return state_->metrics; }

}  // namespace edgelog::broker
