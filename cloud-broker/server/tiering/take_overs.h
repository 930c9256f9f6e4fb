#pragma once
// Makes the generations from which a cluster was restored or moved its own. Before the sweep may enter one, the
// controller stops its writers with a marker, waits until their claims have lapsed, and sets aside what it holds (T7).
// Shard thread only.
#include <map>
#include <memory>
#include <optional>

#include "cloud-broker/server/tiering/bucket_backups.h"
#include "cloud-broker/server/tiering/tier_service.h"

namespace edgelog::broker {

class TakeOvers {
 public:
  TakeOvers(World& world, Generations& generations, BucketBackups& backups, tier::Bucket& bucket)
      : world_(world), generations_(generations), backups_(backups), bucket_(bucket) {}

  void tick(At at);
  // The generations that the sweep may enter.
  const std::vector<std::string>& inherited() const { return inherited_; }
  const std::string& problem() const { return problem_; }

  // An operator's request. The answers are described in common/wire/operator_configs.h.
  void request(TakeOver what, MetadataLog::Done done);
  // A broker has been running since the cluster wrote to that generation.
  void continuity_confirmed(const std::string& generation);

 private:
  // The borrowed generations, and those that have taken over or forked from one of them.
  struct Family {
    std::vector<std::string> generations;
    WallMillis in_use_until{0};
  };
  struct Term {
    std::uint64_t number = 0;
    std::map<std::string, bool> marked = {};  // Generations with our marker, and whether backups are left there.
    bool busy = false;
    Instant due{};
    int failures = 0;
    std::optional<Result<std::string>> preview = {};
    std::optional<Instant> preview_began = {};
    bool continuity_examined = false;  // The bucket is being read for that, or has more than the metadata knows.
  };

  void find_family(const std::shared_ptr<Family>& family, std::size_t next, const tier::Bucket::Done<Ok>& done);
  void preview(const Family& family, const MetadataLog::Done& done);
  void commit(const std::vector<std::string>& generations, MetadataLog::Done done);

  bool is_kept(const std::string& earlier) const;
  void inherit(const std::string& earlier, const tier::BackupListing& listing);
  void set_aside(const std::string& earlier, const std::vector<AsideRecord>& asides);
  void clear_out(const std::string& earlier, const tier::BackupListing& listing);
  void rest(Duration time);
  template <class T>
  tier::Bucket::Done<T> then(std::function<void(T)> next);

  World& world_;
  Generations& generations_;
  BucketBackups& backups_;
  tier::Bucket& bucket_;
  At at_{};
  std::shared_ptr<Term> term_;
  std::vector<std::string> inherited_;
  std::string problem_;
};

}  // namespace edgelog::broker
