#pragma once
// The broker's bucket as the drivers use it: every call is counted, and a turn follows every completion. Where no
// bucket is configured, every call fails and says so. Shard thread only.
#include <functional>
#include <utility>
#include <vector>

#include "cloud-broker/tier/drivers/environment.h"

namespace edgelog::broker::tier {

class WatchedBucket final : public Bucket {
 public:
  WatchedBucket(Bucket* bucket, Metrics& metrics, std::function<void()> turn_soon)
      : bucket_(bucket), metrics_(metrics), turn_soon_(std::move(turn_soon)) {}

  bool configured() const { return bucket_ != nullptr; }
  void end_of_turn();
  void stop() { stopped_ = true; }  // nothing completes from now on

  std::string name() const override { return bucket_ != nullptr ? bucket_->name() : "no bucket"; }
  void put(const std::string& key, Buffer bytes, Done<Ok> done) override;
  void get(const std::string& key, std::optional<ByteRange> range, Done<Buffer> done) override;
  void list(const std::string& prefix, const std::string& after, Done<Listing> done) override;
  void remove(const std::string& key, Done<Ok> done) override;
  void remove_old_versions(const std::string& prefix, Done<Ok> done) override;
  void compute(std::function<void()> work, std::function<void()> done) override;
  void expect_empty(bool empty) override;
  std::string warning() const override { return bucket_ != nullptr ? bucket_->warning() : ""; }

 private:
  template <class T>
  Done<T> watched(Done<T> done);
  template <class T>
  void refuse(Done<T> done);

  Bucket* const bucket_;
  Metrics& metrics_;
  const std::function<void()> turn_soon_;
  std::vector<std::function<void()>> refusals_;
  bool stopped_ = false;
};

}  // namespace edgelog::broker::tier
