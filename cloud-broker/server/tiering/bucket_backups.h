#pragma once
// Keeps the cluster restorable from its bucket (decision 0084). Every broker follows the committed generation. The
// controller begins generations, uploads the metadata when it has changed, and only then lets the sweep go by it.
// Shard thread only.
//
// The controller lists its generation's backups before its first upload and after each one. So it never sweeps by a
// backup that a restore, having left its marker first, could not have seen.
#include <map>
#include <optional>
#include <set>

#include "cloud-broker/server/replication.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/tier/backup.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/garbage.h"

namespace edgelog::broker {

class TierService;

class BucketBackups {
 public:
  // `interval` is the longest time for which a change waits for its backup.
  BucketBackups(World& world, InternalLog& log, Replication* cluster, TierService& tier, Duration interval,
                std::uint64_t seed);

  // Comes before the tier's turn. `current`: this broker has all committed metadata.
  void end_of_turn(At at, bool current);
  Instant deadline() const { return term_ && !term_->busy && applied_ >= appended_ ? term_->due : never; }
  void stop();

  // On the controller: this cluster is no rehearsal, and may delete what earlier generations left.
  void take_over(MetadataLog::Done done);
  // On the controller: a broker has been running since the cluster wrote to that generation.
  void continuity_confirmed(const std::string& generation);

  std::vector<std::string> notes() const;
  const tier::Generation& generation() const { return generation_; }

 private:
  struct Uploaded {
    std::string key;
    tier::Baseline baseline;
    Instant at;
  };
  // What this broker has done since it became the controller, or since the generation's record changed.
  struct Term {
    LeaderEpoch epoch;
    Instant due{};
    bool busy = false;
    bool checked = false;  // The bucket held no backup of another timeline.
    bool foreign = false;  // It did.
    std::optional<Uploaded> unconfirmed = {}, confirmed = {};
    std::set<std::string> claimed = {};  // Owned generations that have our marker.
    std::string conflict = {};
    int failures = 0;  // since the bucket was last known to hold a current backup
    std::string failure = {};
  };

  void follow();
  void instruct_tier();
  void confirm_continuity(bool current);
  bool lacks_generation() const;
  bool has_gone_back() const;
  bool renew_generation();
  bool append(tier::Generation next);

  bool wants_backup() const;
  tier::Backup snapshot();
  void upload();
  void list_backups();
  void verify_ownership(const tier::BackupListing& backups);
  void claim(const std::string& earlier);
  void confirm(const tier::BackupListing& backups);
  void remove_all(std::vector<std::string> keys, std::function<void()> done);
  void rest(Duration time);
  void rest_after_success();
  void rest_after_failure(const Error& error);
  // Calls `next` with a success, if the term is still the same. After a failure the step is repeated later.
  template <class T>
  tier::Bucket::Done<T> then(std::function<void(T)> next);

  World& world_;
  InternalLog& log_;
  Replication* const cluster_;
  TierService& tier_;
  const Duration interval_;
  Prng prng_;
  At at_{};
  bool stopped_ = false;

  // The committed metadata below `applied_`.
  Offset applied_{0};
  std::map<Buffer, Buffer> records_;
  Tiers tiers_;
  tier::Generation generation_;
  bool unreadable_ = false;  // A newer version wrote the generation's record.

  // The latest generation that this process has seen in use, by a cluster that owned all its history.
  tier::Generation continuous_generation_;
  Instant testify_at_{};

  Offset appended_{0};  // The end of this broker's last record of a generation.
  std::shared_ptr<Term> term_;
  std::string halted_;
};

}  // namespace edgelog::broker
