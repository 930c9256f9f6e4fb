#include "cloud-broker/tier/drivers/watched_bucket.h"

#include <type_traits>

namespace edgelog::broker::tier {

template <class T>
Bucket::Done<T> WatchedBucket::watched(Done<T> done) {
  metrics_.requests.add();
  return [this, done = std::move(done)](Result<T> result) {
    if (stopped_) return;
    const bool failed = !result && result.error().code != Code::not_found;
    if (failed) metrics_.failed_requests.add();
    metrics_.failing.set(failed ? 1 : 0);
    if constexpr (std::is_same_v<T, Buffer>) metrics_.downloaded_bytes.add(result ? result->size() : 0);
    done(std::move(result));
    turn_soon_();
  };
}

template <class T>
void WatchedBucket::refuse(Done<T> done) {
  refusals_.push_back([done = watched(std::move(done))] {
    done(Error{Code::invalid, "this broker has no bucket; set `url` under [remote] as on the others"});
  });
  turn_soon_();
}

void WatchedBucket::end_of_turn() {
  for (const auto& refusal : std::exchange(refusals_, {})) refusal();
}

void WatchedBucket::put(const std::string& key, Buffer bytes, Done<Ok> done) {
  if (bucket_ == nullptr) return refuse(std::move(done));
  const std::size_t size = bytes.size();
  bucket_->put(key, std::move(bytes), watched<Ok>([this, size, done = std::move(done)](Status stored) {
                 if (stored) metrics_.uploaded_bytes.add(size);
                 done(std::move(stored));
               }));
}

void WatchedBucket::get(const std::string& key, std::optional<ByteRange> range, Done<Buffer> done) {
  bucket_ != nullptr ? bucket_->get(key, range, watched(std::move(done))) : refuse(std::move(done));
}

void WatchedBucket::list(const std::string& prefix, const std::string& after, Done<Listing> done) {
  bucket_ != nullptr ? bucket_->list(prefix, after, watched(std::move(done))) : refuse(std::move(done));
}

void WatchedBucket::remove(const std::string& key, Done<Ok> done) {
  bucket_ != nullptr ? bucket_->remove(key, watched(std::move(done))) : refuse(std::move(done));
}

void WatchedBucket::remove_old_versions(const std::string& prefix, Done<Ok> done) {
  if (bucket_ == nullptr) return refuse(std::move(done));
  bucket_->remove_old_versions(prefix, watched(std::move(done)));
}

void WatchedBucket::compute(std::function<void()> work, std::function<void()> done) {
  ASSERT(bucket_ != nullptr);  // there is nothing to compute without one
  bucket_->compute(std::move(work), [this, done = std::move(done)] {
    if (stopped_) return;
    done();
    turn_soon_();
  });
}

void WatchedBucket::expect_empty(bool empty) {
  if (bucket_ != nullptr) bucket_->expect_empty(empty);
}

}  // namespace edgelog::broker::tier
