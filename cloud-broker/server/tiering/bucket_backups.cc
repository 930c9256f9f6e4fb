#include "cloud-broker/server/tiering/bucket_backups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/log.h"

namespace edgelog::broker {
namespace {

// An idle cluster renews its backup too. That repairs a damaged one, and tells a restore until when the cluster lived.
constexpr Duration backup_age_max = seconds(3600);
constexpr Duration backup_retry_pause = seconds(2);
constexpr int backup_failures_tolerated = 2;
constexpr std::size_t backups_kept = 2;

}  // namespace

BucketBackups::BucketBackups(World& world, Generations& generations, tier::Bucket& bucket, tier::Sweeper& sweeper,
                             Duration interval, std::uint64_t seed)
    : world_(world),
      generations_(generations),
      bucket_(bucket),
      sweeper_(sweeper),
      interval_(interval),
      prng_(seed),
      holder_(fmt::format("{:016x}", prng_.next())) {}

void BucketBackups::end_of_turn(At at, const std::vector<std::string>& inherited) {
  at_ = at;
  inherited_ = inherited;
  if (term_ && term_->number != generations_.term()) term_.reset();
  if (world_.cluster.leading(world_.metadata.partition().id()) != Leading::yes) others_.reset();
  if (!generations_.in_charge()) return;
  if (!term_) term_ = std::make_shared<Term>(Term{generations_.term()});
  if (!others_) others_.emplace(tier::claim_duration(interval_));
  if (!term_->busy && term_->failures == 0 && has_new_purge()) term_->due = term_->upload_at = at.now;
  if (at.now < deadline()) return;
  term_->busy = true;
  const tier::BackupFacts facts{!generations_.current().successor.empty(), term_->claim_at <= at.now,
                                term_->upload_at <= at.now && is_outdated()};
  switch (tier::next_step(term_->stage, facts)) {
    case tier::BackupStep::fork: generations_.fork(); return rest(backup_retry_pause);
    case tier::BackupStep::renew_claim: return renew_claim();
    case tier::BackupStep::list_backups: return list_backups();
    case tier::BackupStep::upload_backup: return upload_backup();
    case tier::BackupStep::rest: break;
  }
  if (!is_outdated()) term_->failures = 0;
  rest(term_->claim_at - at.now);
}

bool BucketBackups::may_delete() const {
  return term_ && others_ && others_->is_sole_owner(at_.now) &&
         !std::holds_alternative<tier::backup_stage::Shared>(term_->stage);
}

std::vector<std::string> BucketBackups::notes() const {
  std::vector<std::string> all;
  if (has_rival())
    all.push_back(fmt::format(
        "Two clusters claim the history in {}: this one, and a copy of it that writes to {}. Neither deletes there. "
        "Stop the copy, and then run on the one that stays: sudo edgelog restore --take-over",
        bucket_.name(), fmt::join(others_->rivals(), ", ")));
  else if (!generations_.current().borrowed.empty())
    all.emplace_back(
        "this cluster was restored or moved, and deletes none of its earlier history from the bucket. Unless it is a "
        "rehearsal, run: sudo edgelog restore --take-over");
  if (term_ && term_->failures > backup_failures_tolerated)
    all.push_back(fmt::format(
        "The cluster is not being backed up to the bucket: {}. A restore from it would lack what has been uploaded or "
        "changed since, and nothing is deleted there.",
        term_->failure));
  return all;
}

bool BucketBackups::is_outdated() const {
  const std::optional<Uploaded>& last = term_->confirmed;
  return !last || last->baseline.metadata_end < generations_.committed_end() ||
         last->baseline.inherited != inherited_ || at_.now - last->at >= backup_age_max;
}

// An operator waits for a purge, and the sweep for the backup that shows it.
bool BucketBackups::has_new_purge() const {
  const std::optional<Uploaded>& last = term_->confirmed;
  if (!last || last->baseline.metadata_end == generations_.committed_end()) return false;
  return std::ranges::any_of(generations_.committed().controller.asides(), [&last](const auto& each) {
    return each.second.purged && !last->baseline.purged.contains(each.first);
  });
}

// ---- The steps. Each ends in rest(), at once or when the bucket has answered.

void BucketBackups::rest(Duration time) {
  term_->busy = false;
  term_->due = at_.now + time;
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

void BucketBackups::renew_claim() {
  const tier::Generation& generation = generations_.current();
  const WallMillis until = at_.wall + tier::claim_duration(interval_);
  tier::Keys keys;
  for (const std::string& claimed : tier::claimed_by(generation))
    keys.push_back(tier::claim_key({claimed, until, holder_, generation.name}));
  const auto renewed = then<Ok>([this, until](Ok) {
    term_->claim_at = at_.now + interval_;
    term_->claimed_until = until;
    if (std::holds_alternative<tier::backup_stage::Verified>(term_->stage))
      term_->stage = tier::backup_stage::Unverified{};
    list_backups();  // At once, or a bucket that is slower than the interval would get nothing but claims.
  });
  tier::for_each_index(
      keys.size(), [this, keys](std::size_t index, const auto& done) { bucket_.put(keys[index], {}, done); }, renewed);
}

void BucketBackups::list_backups() {
  tier::Keys prefixes;
  for (const std::string& claimed : tier::claimed_by(generations_.current()))
    prefixes.push_back(tier::backups_prefix(claimed));
  tier::list_all(bucket_, std::move(prefixes),
                 then<tier::Keys>([this, asked = at_.now](const tier::Keys& keys) { take_listing(keys, asked); }));
}

void BucketBackups::take_listing(const tier::Keys& keys, Instant asked) {
  if (!generations_.in_charge()) return rest(backup_retry_pause);
  tier::Generation generation = generations_.current();
  const tier::BackupListing listing = tier::parse_backup_listing(generation.name, keys);
  const std::string successor = listing.successors.empty() ? "" : listing.successors.front();
  if (std::exchange(generation.successor, successor) != successor) {
    generations_.append(generation);
    return rest(backup_retry_pause);
  }
  if (!successor.empty()) {
    others_.emplace(tier::claim_duration(interval_));
    return rest(interval_);
  }
  tier::Keys obsolete = observe_claims(keys, asked);
  if (is_shared(listing)) {
    LOG(warning, "another copy of this cluster writes to {}/{}, or this one went back", bucket_.name(),
        generation.name);
    term_->stage = tier::backup_stage::Shared{};
    return rest({});
  }
  tier::BackupStage before = std::exchange(term_->stage, tier::backup_stage::Verified{});
  if (auto* const uploaded = std::get_if<Uploaded>(&before))
    confirm(std::move(*uploaded));
  else if (term_->confirmed && std::ranges::count(listing.backups, term_->confirmed->key) == 0)
    term_->confirmed.reset();
  const auto is_older = [this](const std::string& key) { return term_->confirmed && key < term_->confirmed->key; };
  const auto older = static_cast<std::size_t>(std::ranges::count_if(listing.backups, is_older));
  for (std::size_t index = 0; may_delete() && index + backups_kept <= older; ++index)
    obsolete.insert(obsolete.end(), {tier::spare_key(listing.backups[index]), listing.backups[index]});
  const bool is_first = std::holds_alternative<tier::backup_stage::Unverified>(before);
  tier::remove_all(bucket_, std::move(obsolete), then<Ok>([this, is_first](Ok) {
                     // However slow the bucket is, one upload may follow each renewal.
                     if (is_first) term_->claim_at = std::max(term_->claim_at, at_.now + milliseconds(100));
                     rest({});
                   }));
}

// Returns the claims that can go. That of a fork stays, since it tells a take-over which generation the fork has.
tier::Keys BucketBackups::observe_claims(const tier::Keys& keys, Instant asked) {
  std::vector<tier::Claim> others;
  tier::Keys obsolete;
  for (const std::string& key : keys) {
    auto claim = tier::parse_claim(key);
    if (claim && claim->holder != holder_)
      others.push_back(std::move(*claim));
    else if (claim && claim->until != term_->claimed_until)
      obsolete.push_back(key);
  }
  others_->observe(others, asked, at_.wall);
  for (const tier::Claim& claim : others)
    if (others_->has_lapsed(claim) && generations_.current().descends_from(claim.writes_to))
      obsolete.push_back(tier::claim_key(claim));
  return obsolete;
}

// A deposed controller may find its successor's backup, but cannot commit a new generation.
bool BucketBackups::is_shared(const tier::BackupListing& listing) const {
  const Partition& metadata = world_.metadata.partition();
  const auto& newest = listing.newest;
  return others_->rivals().contains(generations_.current().name) ||
         (newest && (newest->end > metadata.end() || metadata.epoch_at(newest->end + -1) != newest->epoch));
}

void BucketBackups::confirm(Uploaded backup) {
  ASSERT(backup.baseline.metadata_end <= generations_.committed_end());  // T5
  sweeper_.set_baseline(backup.baseline);
  backup.baseline.tiers.clear();
  backup.baseline.pins.clear();
  term_->confirmed = std::move(backup);
  term_->upload_at = term_->claim_at;
  term_->failures = 0;
}

tier::Backup BucketBackups::snapshot() {
  const Partition& metadata = world_.metadata.partition();
  const tier::Snapshot& committed = generations_.committed();
  const Offset end = generations_.committed_end();
  tier::Backup backup;
  backup.key = tier::backup_key(committed.generation.name, {end, metadata.epoch_at(end + -1)}, at_.wall, prng_.next());
  backup.at = at_.wall;
  backup.cluster_id = world_.store.identity().cluster_id;
  backup.nodes = world_.controller.brokers();
  if (backup.nodes.empty()) backup.nodes = {world_.settings.node};
  backup.epoch = metadata.leader_epoch();
  for (const auto& [name, topic] : world_.controller.topics())
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      backup.epoch = std::max(backup.epoch, world_.cluster.leader({topic.id, PartitionIndex{index}}).epoch);
  for (const auto& [partition, latest] : committed.controller.tiers())
    backup.epoch = std::max(backup.epoch, latest.epoch);
  if (const ClockJumps* const jumps = world_.settings.groups.clock_jumps)
    for (const ClockJump& span : jumps->skipped) backup.skipped.push_back({span.from, span.to});
  backup.generation = committed.generation;
  for (const auto& [key, value] : committed.records) backup.records.push_back({key, value});
  return backup;
}

// It is stored twice and read back, because the sweep is about to delete the manifests that older backups name.
void BucketBackups::upload_backup() {
  const tier::Backup backup = snapshot();
  const auto made = std::make_shared<Uploaded>(Uploaded{
      backup.key,
      tier::baseline_of(generations_.committed().controller, generations_.committed_end(), backup.generation.name),
      at_.now});
  made->baseline.inherited = inherited_;
  const auto check = then<Buffer>([this, made](const Buffer& stored) {
    if (const auto read = tier::decode_backup(stored, made->key); !read) return rest_after_failure(read.error());
    term_->stage = std::move(*made);
    rest({});
  });
  const auto read_back = then<Ok>([this, made, check](Ok) { bucket_.get(made->key, std::nullopt, check); });
  const auto bytes = std::make_shared<Buffer>(tier::encode(backup));
  bucket_.put(backup.key, *bytes, then<Ok>([this, made, bytes, read_back](Ok) {
                bucket_.put(tier::spare_key(made->key), std::move(*bytes), read_back);
              }));
}

}  // namespace edgelog::broker
