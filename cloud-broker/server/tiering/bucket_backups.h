#pragma once
// Keeps the cluster restorable from its bucket (docs/internals/decisions/bucket.md), and finds out whether it is the
// bucket's sole owner (docs/internals/decisions/bucket.md). The controller renews its claim, uploads the metadata when
// that has changed, and only then lets the sweep go by it. tier/backup_steps.h decides the order. Shard thread only.
//
// The controller lists its generation's backups before its first upload and after each one. So it never sweeps by a
// backup that a restore, having left its marker first, could not have seen.
#include <memory>
#include <optional>

#include "cloud-broker/server/tiering/generations.h"
#include "cloud-broker/tier/backup_steps.h"
#include "cloud-broker/tier/drivers/lookups.h"
#include "cloud-broker/tier/drivers/sweeper.h"

namespace edgelog::broker {

class BucketBackups {
 public:
  // `interval` is the longest time for which a change waits for its backup.
  BucketBackups(World& world, Generations& generations, tier::Bucket& bucket, tier::Sweeper& sweeper, Duration interval,
                std::uint64_t seed);

  // `inherited`: the earlier generations that the sweep may enter.
  void end_of_turn(At at, const std::vector<std::string>& inherited);
  Instant deadline() const { return term_ && !term_->busy && generations_.in_charge() ? term_->due : never; }

  // T8: whether this broker has current proof that no other cluster claims its history.
  bool may_delete() const;
  bool has_rival() const { return others_ && !others_->rivals().empty(); }
  // Whether the bucket has a backup of this generation that this controller wrote.
  bool is_backed_up() const { return term_ && term_->confirmed; }
  const std::string& holder() const { return holder_; }  // of this process's claims
  std::vector<std::string> notes() const;

 private:
  using Uploaded = tier::backup_stage::Uploaded;
  // What this broker has done in one term of Generations.
  struct Term {
    std::uint64_t number = 0;
    tier::BackupStage stage = tier::backup_stage::Unverified{};
    Instant due{}, claim_at{}, upload_at{};
    WallMillis claimed_until{0};
    bool busy = false;
    std::optional<Uploaded> confirmed = {};
    int failures = 0;  // since the bucket was last known to hold a current backup
    std::string failure = {};
  };

  bool is_outdated() const;
  bool has_new_purge() const;
  void renew_claim();
  void list_backups();
  void take_listing(const tier::Keys& keys, Instant asked);
  tier::Keys observe_claims(const tier::Keys& keys, Instant asked);
  bool is_shared(const tier::BackupListing& listing) const;
  void confirm(Uploaded backup);
  tier::Backup snapshot();
  void upload_backup();
  void rest(Duration time);
  void rest_after_failure(const Error& error);
  // Calls `next` with a success, if the term is still the same. After a failure the step is repeated later.
  template <class T>
  tier::Bucket::Done<T> then(std::function<void(T)> next);

  World& world_;
  Generations& generations_;
  tier::Bucket& bucket_;
  tier::Sweeper& sweeper_;
  const Duration interval_;
  Prng prng_;
  const std::string holder_;
  At at_{};
  std::vector<std::string> inherited_;
  std::shared_ptr<Term> term_;
  std::optional<tier::OtherClaims> others_;  // while this broker is the controller
};

}  // namespace edgelog::broker
