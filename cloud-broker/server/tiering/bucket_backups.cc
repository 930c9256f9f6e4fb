#include "cloud-broker/server/tiering/bucket_backups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {
namespace {

// An idle cluster renews its backup too. That repairs a damaged one, and tells a restore until when the cluster lived.
constexpr Duration backup_age_max = seconds(3600);
constexpr Duration backup_retry_pause = seconds(2);
constexpr int backup_failures_tolerated = 2;

}  // namespace

BucketBackups::BucketBackups(World& world, InternalLog& log, Replication* cluster, TierService& tier, Duration interval,
                             std::uint64_t seed)
    : world_(world), log_(log), cluster_(cluster), tier_(tier), interval_(interval), prng_(seed) {}

void BucketBackups::stop() {
  stopped_ = true;
  term_.reset();
}

void BucketBackups::end_of_turn(At at, bool current) {
  at_ = at;
  if (stopped_ || tier_.bucket() == nullptr) return;
  follow();
  instruct_tier();
  if (cluster_ != nullptr) confirm_continuity(current);
  const Partition& metadata = world_.metadata.partition();
  const bool in_charge = world_.cluster.leading(metadata.id()) == Leading::yes && !unreadable_ &&
                         world_.controller.features().contains(wire::tiered_feature);
  if (!in_charge || (term_ && term_->epoch != metadata.leader_epoch())) {
    term_.reset();
    appended_ = Offset{0};
  }
  if (!in_charge) return;
  if (!term_) term_ = std::make_shared<Term>(Term{metadata.leader_epoch()});
  if (at.now < deadline() || renew_generation()) return;
  term_->busy = true;
  const auto unclaimed = std::ranges::find_if(
      generation_.owned, [this](const std::string& name) { return !term_->claimed.contains(name); });
  if (term_->checked && !term_->unconfirmed && wants_backup()) return upload();
  if (term_->unconfirmed && unclaimed != generation_.owned.end() && term_->conflict.empty()) return claim(*unclaimed);
  list_backups();
}

void BucketBackups::follow() {
  Partition& metadata = world_.metadata.partition();
  const auto take = [this](const ReplayedRecord& stored) -> Status {
    if (tier::is_generation(stored.key)) {
      const auto decoded = tier::decode_generation(stored.value.value_or(Bytes{}));
      unreadable_ = !decoded;
      generation_ = decoded.value_or(generation_);
      term_.reset();
      return Ok{};
    }
    Buffer key(stored.key.begin(), stored.key.end());
    if (stored.value)
      records_[std::move(key)].assign(stored.value->begin(), stored.value->end());
    else
      records_.erase(key);
    if (const auto record = decode_metadata(stored.key, stored.value))
      if (const auto* const changed = std::get_if<TierRecord>(&*record)) apply(tiers_, *changed);
    return Ok{};
  };
  for (applied_ = std::max(applied_, metadata.log_start()); applied_ < metadata.committed();) {
    const auto next = log_.replay_some(metadata, applied_, metadata.committed(), take);
    if (!next) break;  // The metadata's own driver reports the damage.
    applied_ = *next;
  }
}

void BucketBackups::instruct_tier() {
  std::string why;
  if (unreadable_)
    why = "a newer version has changed the bucket's generation; upgrade this broker";
  else if (!generation_.successor.empty())
    why = fmt::format(
        "a restored cluster has taken over {0}. Stop this cluster; or, if that was a mistake, stop the other and "
        "delete {0}/{1}",
        tier_.bucket()->name(), tier::successor_key(generation_.name, generation_.successor));
  else if (lacks_generation())
    why = "the controller has yet to begin a generation in the bucket";
  if (!generation_.name.empty()) tier_.set_generation(generation_.name);
  if (why != halted_) tier_.halt(halted_ = std::move(why));
}

// One directory that was moved, or put back from a copy, makes the epochs of all brokers leap. A process that ran
// before and after the leap proves that this is still the same cluster, and no copy of it.
void BucketBackups::confirm_continuity(bool current) {
  if (generation_.borrowed.empty()) {
    if (current && generation_.epoch != continuous_generation_.epoch && !lacks_generation())
      continuous_generation_ = generation_;
    return;
  }
  if (at_.now < testify_at_ || continuous_generation_.name.empty()) return;
  testify_at_ = at_.now + backup_retry_pause;
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  if (leap != nullptr && leap->epoch > continuous_generation_.epoch)
    cluster_->report_continuity(continuous_generation_.name);
  else
    continuous_generation_ = {};  // The controller found another cluster's backup, so this one may be a copy after all.
}

void BucketBackups::continuity_confirmed(const std::string& generation) {
  if (!stopped_ && std::ranges::count(generation_.borrowed, generation) > 0)
    take_over([](wire::ErrorCode, const std::string&) {});  // The witness repeats itself until that is committed.
}

bool BucketBackups::lacks_generation() const {
  if (generation_.epoch < LeaderEpoch{0}) return world_.controller.features().contains(wire::tiered_feature);
  return has_gone_back() || (term_ && term_->foreign);
}

// A single broker's epochs also leap after a long pause, so there only a copied directory counts.
bool BucketBackups::has_gone_back() const {
  const std::optional<Restore>& restore = world_.store.identity().last_restore;
  if (world_.settings.controller.nodes.empty()) return restore && restore->epoch > generation_.epoch;
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  return leap != nullptr && leap->epoch > generation_.epoch;
}

// True if the record must change before anything else is done.
bool BucketBackups::renew_generation() {
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  const bool fresh = generation_.epoch < LeaderEpoch{0};
  if (generation_.name.empty() || term_->foreign || (!fresh && has_gone_back())) {
    const tier::Generation next = tier::child_of(generation_, tier::generation_name(at_.wall, prng_.next()));
    if (append(next)) LOG(info, "beginning generation {} in {}", next.name, tier_.bucket()->name());
    return true;
  }
  if (!fresh && (leap == nullptr || leap->epoch <= generation_.epoch)) return false;
  append(generation_);
  return true;
}

// One batch moves all partitions into the generation, so that none uploads into the former one.
bool BucketBackups::append(tier::Generation next) {
  // A new controller's state can lag behind the log for a turn, and moving a partition from it would undo a commit.
  if (!world_.metadata.current()) {
    if (term_) rest(milliseconds(10));
    return false;
  }
  Partition& metadata = world_.metadata.partition();
  next.epoch = metadata.leader_epoch();
  std::vector<TierRecord> moved;
  std::vector<LogRecord> batch;
  for (const auto& [partition, latest] : world_.controller.tiers()) {
    if (latest.folder.starts_with(tier::data_prefix(next.name))) continue;
    Tier there = latest;
    there.folder = tier::folder_name(next.name, partition, Offset{0});
    EncodedMetadata encoded = encode(MetadataRecord{moved.emplace_back(TierRecord{partition, std::move(there)})});
    batch.push_back({std::move(encoded.key), std::move(encoded.value)});
  }
  EncodedMetadata encoded = tier::encode(next);
  batch.push_back({std::move(encoded.key), std::move(encoded.value)});
  const AppendResult result = log_.append(metadata, batch, at_.wall);
  if (term_) rest(backup_retry_pause);
  if (result.error != 0) return false;
  for (const TierRecord& record : moved) world_.controller.replay(record);
  appended_ = result.commit_at;
  return true;
}

void BucketBackups::take_over(MetadataLog::Done done) {
  using wire::ErrorCode;
  if (tier_.bucket() == nullptr || !world_.controller.features().contains(wire::tiered_feature))
    return done(ErrorCode::none, {});
  if (!term_ || applied_ < appended_ || lacks_generation())
    return done(ErrorCode::not_controller, "The controller has yet to begin a generation in the bucket.");
  if (!generation_.successor.empty()) return done(ErrorCode::policy_violation, halted_);
  if (generation_.borrowed.empty()) return done(ErrorCode::none, {});
  tier::Generation next = generation_;
  tier::take_over(next);
  if (!append(next)) return done(ErrorCode::kafka_storage_error, "The cluster metadata could not be written.");
  LOG(info, "taking over generations {} of {}", fmt::join(generation_.borrowed, ", "), tier_.bucket()->name());
  world_.waits.when(world_.metadata.partition(), appended_, [done = std::move(done)](CommitResult outcome) {
    done(outcome == CommitResult::committed ? ErrorCode::none : ErrorCode::not_controller, {});
  });
}

std::vector<std::string> BucketBackups::notes() const {
  std::vector<std::string> all;
  if (!generation_.borrowed.empty())
    all.emplace_back(
        "this cluster was restored or moved, and deletes none of its earlier history from the bucket. Unless it is a "
        "rehearsal, run: sudo edgelog restore --take-over");
  if (term_ && !term_->conflict.empty()) all.push_back(term_->conflict);
  if (term_ && term_->failures > backup_failures_tolerated)
    all.push_back(fmt::format(
        "The cluster is not being backed up to the bucket: {}. A restore from it would lack what has been uploaded or "
        "changed since, and nothing is deleted there.",
        term_->failure));
  return all;
}

// ---- The controller's steps. Each ends in rest(), at once or when the bucket has answered.

void BucketBackups::rest(Duration time) {
  term_->busy = false;
  term_->due = at_.now + time;
}

void BucketBackups::rest_after_success() {
  term_->failures = 0;
  rest(interval_);
}

void BucketBackups::rest_after_failure(const Error& error) {
  ++term_->failures;
  term_->failure = error.what;
  rest(std::min(interval_, backup_retry_pause));
}

template <class T>
tier::Bucket::Done<T> BucketBackups::then(std::function<void(T)> next) {
  return [this, term = std::weak_ptr(term_), next = std::move(next)](Result<T> result) {
    if (term.expired()) return;
    if (!result) return rest_after_failure(result.error());
    next(std::move(*result));
  };
}

bool BucketBackups::wants_backup() const {
  const std::optional<Uploaded>& last = term_->confirmed;
  return generation_.successor.empty() &&
         (!last || last->baseline.metadata_end < applied_ || at_.now - last->at >= backup_age_max);
}

tier::Backup BucketBackups::snapshot() {
  const Partition& metadata = world_.metadata.partition();
  tier::Backup backup;
  backup.key = tier::backup_key(generation_.name, {applied_, metadata.epoch_at(applied_ + -1)}, at_.wall, prng_.next());
  backup.at = at_.wall;
  backup.cluster_id = world_.store.identity().cluster_id;
  backup.nodes = world_.controller.brokers();
  if (backup.nodes.empty()) backup.nodes = {world_.settings.node};
  backup.epoch = metadata.leader_epoch();
  for (const auto& [name, topic] : world_.controller.topics())
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      backup.epoch = std::max(backup.epoch, world_.cluster.leader({topic.id, PartitionIndex{index}}).epoch);
  for (const auto& [partition, latest] : tiers_) backup.epoch = std::max(backup.epoch, latest.epoch);
  if (const ClockJumps* const jumps = world_.settings.groups.clock_jumps)
    for (const ClockJump& span : jumps->skipped) backup.skipped.push_back({span.from, span.to});
  backup.generation = generation_;
  for (const auto& [key, value] : records_) backup.records.push_back({key, value});
  return backup;
}

// It is read back, because the sweep is about to make every older backup useless.
void BucketBackups::upload() {
  const tier::Backup backup = snapshot();
  const auto made = std::make_shared<Uploaded>(Uploaded{backup.key, {applied_, tiers_, generation_.name}, at_.now});
  const auto check = then<Buffer>([this, made](const Buffer& stored) {
    if (const auto read = tier::decode_backup(stored, made->key); !read) return rest_after_failure(read.error());
    term_->unconfirmed = std::move(*made);
    rest({});
  });
  tier_.bucket()->put(backup.key, tier::encode(backup),
                      then<Ok>([this, made, check](Ok) { tier_.bucket()->get(made->key, std::nullopt, check); }));
}

void BucketBackups::list_backups() {
  tier_.bucket()->list(tier::backups_prefix(generation_.name), "", then<tier::Listing>([this](tier::Listing listing) {
                         verify_ownership(tier::parse_backup_listing(generation_.name, std::move(listing.keys)));
                       }));
}

void BucketBackups::verify_ownership(const tier::BackupListing& backups) {
  const Partition& metadata = world_.metadata.partition();
  if (world_.cluster.leading(metadata.id()) != Leading::yes || applied_ < appended_) return rest(backup_retry_pause);
  if (const std::string successor = backups.successors.empty() ? "" : backups.successors.front();
      successor != generation_.successor) {
    tier::Generation next = generation_;
    next.successor = successor;
    append(next);
    return;
  }
  if (!generation_.successor.empty()) return rest_after_success();
  // A deposed controller may find its successor's backup, but cannot commit a new generation.
  if (const auto& newest = backups.newest;
      newest && (newest->end > metadata.end() || metadata.epoch_at(newest->end + -1) != newest->epoch)) {
    LOG(warning, "{}/{} is of later metadata than this cluster has: it went back, or another copy of it runs",
        tier_.bucket()->name(), backups.backups.back());
    term_->foreign = true;
    return rest({});
  }
  term_->checked = true;
  if (term_->unconfirmed) return confirm(backups);
  if (term_->confirmed && std::ranges::count(backups.backups, term_->confirmed->key) == 0) term_->confirmed.reset();
  wants_backup() ? rest({}) : rest_after_success();
}

// Leaves our marker in an earlier generation, and removes its backups, whose objects the sweep will take.
void BucketBackups::claim(const std::string& earlier) {
  const auto decide = [this, earlier](tier::Listing listing) {
    tier::BackupListing backups = tier::parse_backup_listing(earlier, std::move(listing.keys));
    for (const std::string& successor : backups.successors) {
      if (generation_.descends_from(successor)) continue;
      term_->conflict = fmt::format(
          "generation {} took over the bucket's history before this cluster did, and may delete what this one needs. "
          "Stop one of the two, and restore again if you keep this one",
          successor);
      return rest({});
    }
    if (std::ranges::count(backups.successors, generation_.name) == 0)
      return tier_.bucket()->put(tier::successor_key(earlier, generation_.name), {},
                                 then<Ok>([this](Ok) { rest({}); }));
    remove_all(std::move(backups.backups), [this, earlier] {
      term_->claimed.insert(earlier);
      rest({});
    });
  };
  tier_.bucket()->list(tier::backups_prefix(earlier), "", then<tier::Listing>(decide));
}

void BucketBackups::confirm(const tier::BackupListing& backups) {
  Uploaded& backup = term_->confirmed.emplace(*std::exchange(term_->unconfirmed, std::nullopt));
  if (term_->conflict.empty()) backup.baseline.inherited = generation_.owned;
  tier_.backed_up(backup.baseline);
  term_->failures = 0;
  backup.baseline.tiers.clear();
  std::vector<std::string> older = backups.backups;
  std::erase_if(older, [&backup](const std::string& key) { return key >= backup.key; });
  remove_all(std::move(older), [this] { rest(interval_); });
}

// NOLINTNEXTLINE(misc-no-recursion): each call comes from the bucket's completion, not from the one before.
void BucketBackups::remove_all(std::vector<std::string> keys, std::function<void()> done) {
  if (keys.empty()) return done();
  const std::string first = std::move(keys.front());
  keys.erase(keys.begin());
  tier_.bucket()->remove(
      first, then<Ok>([this, keys = std::move(keys), done = std::move(done)](Ok) { remove_all(keys, done); }));
}

}  // namespace edgelog::broker
