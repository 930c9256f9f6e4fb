#include "cloud-broker/adapters/threaded_bucket.h"

#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <utility>

namespace edgelog::broker {

namespace {

constexpr unsigned transfer_threads = 24;  // at 50 ms a request, reading 100 MB/s takes five of them
constexpr unsigned computing_threads = 2;
constexpr int helper_niceness = 10;

// Acknowledgements must not wait for compression and hashing where processors are few. Linux keeps a priority for each
// thread.
void yield_to_the_loop() {
  thread_local const int lowered = setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), helper_niceness);
  static_cast<void>(lowered);
}

}  // namespace

ThreadedBucket::ThreadedBucket(io::Loop& loop, bucket::Settings settings, std::shared_ptr<bucket::Bucket> store)
    : loop_(loop),
      settings_(std::move(settings)),
      store_(std::move(store)),
      transfers_(transfer_threads),
      computations_(computing_threads) {
  mallopt(M_ARENA_MAX, 4);  // Otherwise each thread keeps the memory of its largest transfers.
}

ThreadedBucket::~ThreadedBucket() { stopping_ = true; }

template <class T, class Call, class Convert>
void ThreadedBucket::transfer(Call call, Convert convert, Done<T> done) {
  transfers_.run(port::Urgency::round, [this, call = std::move(call), convert, done = std::move(done)]() mutable {
    if (stopping_) return;
    yield_to_the_loop();
    auto answer = call();
    if (answer.failed_with(bucket::Kind::missing_bucket) && may_prepare_ && !bucket::is_s3(settings_)) {
      const auto prepared = bucket::prepare(settings_);
      answer = prepared ? call() : prepared.error();
    }
    auto result = std::make_shared<Result<T>>(answer ? Result<T>(convert(*answer)) : Result<T>(answer.error().error()));
    loop_.post([done = std::move(done), result] { done(std::move(*result)); });
    versions_.check_if_due(*store_, limits_);
  });
}

void ThreadedBucket::put(const std::string& key, Buffer bytes, Done<Ok> done) {
  const auto body = std::make_shared<Buffer>(std::move(bytes));
  transfer<Ok>([this, key, body] { return store_->put(key, as_text(*body), {}, limits_); },
               [](const std::string&) { return Ok{}; }, std::move(done));
}

void ThreadedBucket::get(const std::string& key, std::optional<tier::ByteRange> range, Done<Buffer> done) {
  const auto part = range ? std::optional(bucket::Range{range->at, range->size}) : std::nullopt;
  const auto copy = [](const bucket::Object& object) {
    const Bytes bytes = as_bytes(object.bytes);
    return Buffer(bytes.begin(), bytes.end());
  };
  transfer<Buffer>([this, key, part] { return store_->get(key, part, limits_); }, copy, std::move(done));
}

void ThreadedBucket::list(const std::string& prefix, const std::string& after, Done<tier::Listing> done) {
  const auto keys_of = [](const bucket::Page& page) {
    tier::Listing listing{{}, !page.next.empty()};
    for (const bucket::Info& object : page.objects) listing.keys.push_back(object.key);
    return listing;
  };
  transfer<tier::Listing>([this, prefix, after] { return store_->list(prefix, after, limits_); }, keys_of,
                          std::move(done));
}

void ThreadedBucket::remove(const std::string& key, Done<Ok> done) {
  transfer<Ok>([this, key] { return store_->remove(key, limits_); }, [](Ok) { return Ok{}; }, std::move(done));
}

void ThreadedBucket::remove_old_versions(const std::string& prefix, Done<Ok> done) {
  transfer<Ok>([this, prefix] { return store_->remove_old_versions(prefix, limits_); }, [](Ok) { return Ok{}; },
               std::move(done));
}

void ThreadedBucket::compute(std::function<void()> work, std::function<void()> done) {
  computations_.run(port::Urgency::round, [this, work = std::move(work), done = std::move(done)]() mutable {
    if (stopping_) return;
    yield_to_the_loop();
    work();
    loop_.post([work = std::move(work), done = std::move(done)] { done(); });  // what both hold ends on the loop
  });
}

}  // namespace edgelog::broker
