#pragma once
// The shard's bucket on top of the blocking one: transfers wait on threads of their own, so that a slow or dead bucket
// holds up neither the loop nor the disk's syncs. Calls and completions are on the loop's thread.
#include <atomic>
#include <memory>

#include "cloud-broker/tier/bucket.h"
#include "common/bucket/open.h"
#include "common/bucket/version_watch.h"
#include "common/io/loop.h"
#include "common/io/sync_pool.h"

namespace edgelog::broker {

class ThreadedBucket final : public tier::Bucket {
 public:
  ThreadedBucket(io::Loop& loop, bucket::Settings settings, std::shared_ptr<bucket::Bucket> store);
  ~ThreadedBucket() override;  // cancels what is under way

  std::string name() const override { return store_->url(); }
  void put(const std::string& key, Buffer bytes, Done<Ok> done) override;
  void get(const std::string& key, std::optional<tier::ByteRange> range, Done<Buffer> done) override;
  void list(const std::string& prefix, const std::string& after, Done<tier::Listing> done) override;
  void remove(const std::string& key, Done<Ok> done) override;
  void remove_old_versions(const std::string& prefix, Done<Ok> done) override;
  void compute(std::function<void()> work, std::function<void()> done) override;
  void expect_empty(bool empty) override { may_prepare_ = empty; }
  std::string warning() const override { return versions_.warning(); }

 private:
  // `call` runs on a thread of the transfers, and `convert` makes a T of its answer.
  template <class T, class Call, class Convert>
  void transfer(Call call, Convert convert, Done<T> done);

  io::Loop& loop_;
  const bucket::Settings settings_;
  const std::shared_ptr<bucket::Bucket> store_;
  std::atomic<bool> stopping_ = false, may_prepare_ = false;
  const bucket::Limits limits_{.stop = &stopping_};
  bucket::VersionWatch versions_;
  io::SyncPool transfers_, computations_;  // last, so that their threads end first
};

}  // namespace edgelog::broker
