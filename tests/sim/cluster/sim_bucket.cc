#include "tests/sim/cluster/sim_bucket.h"

#include <set>

namespace edgelog::sim::cluster {

namespace {
constexpr std::size_t listed_keys_max = 40, remembered_removals = 20;
}  // namespace

class SimBucket::Port final : public tier::Bucket {
 public:
  Port(SimBucket& bucket, Net& net, int machine) : bucket_(bucket), net_(net), machine_(machine) {}
  std::string name() const override { return "s3://simulated"; }
  void put(const std::string& key, Buffer bytes, Done<Ok> done) override {
    const auto store = [&bucket = bucket_, key, bytes = std::move(bytes)]() -> Status {
      bucket.objects[key] = bytes;
      return Ok{};
    };
    bucket_.request<Ok>(net_, machine_, store, std::move(done));
  }
  void get(const std::string& key, std::optional<tier::ByteRange> range, Done<Buffer> done) override {
    bucket_.request<Buffer>(
        net_, machine_, [&bucket = bucket_, key, range] { return bucket.get(key, range); }, std::move(done));
  }
  void list(const std::string& prefix, const std::string& after, Done<tier::Listing> done) override {
    bucket_.request<tier::Listing>(
        net_, machine_, [&bucket = bucket_, prefix, after] { return bucket.list(prefix, after); }, std::move(done));
  }
  void remove(const std::string& key, Done<Ok> done) override {
    const auto erase = [&bucket = bucket_, key]() -> Status {
      bucket.remove(key);
      return Ok{};
    };
    bucket_.request<Ok>(net_, machine_, erase, std::move(done));
  }
  void remove_old_versions(const std::string&, Done<Ok> done) override {
    bucket_.request<Ok>(net_, machine_, []() -> Status { return Ok{}; }, std::move(done));
  }
  void compute(std::function<void()> work, std::function<void()> done) override {
    const Instant when = bucket_.events_.now() + microseconds(bucket_.random_.between(10, 3'000));
    net_.run_on(machine_, when, [work = std::move(work), done = std::move(done)] {
      work();
      done();
    });
  }

 private:
  SimBucket& bucket_;
  Net& net_;
  int machine_;
};

std::unique_ptr<tier::Bucket> SimBucket::port(Net& net, int machine) {
  return std::make_unique<Port>(*this, net, machine);
}

bool SimBucket::strikes(BucketFault fault) {
  const auto kind = static_cast<std::size_t>(fault);
  if (percent[kind] == 0 || !random_.chance(percent[kind], 100)) return false;
  ++faults[kind];
  return true;
}

template <class T>
void SimBucket::request(Net& net, int machine, std::function<Result<T>()> effect, tier::Bucket::Done<T> done) {
  const auto outcome = std::make_shared<Result<T>>(Error{Code::timeout, "s3://simulated does not answer"});
  const Instant arrives = events_.now() + latency();
  Instant answered = arrives + latency();
  if (strikes(BucketFault::dead)) {
    answered = answered + milliseconds(random_.between(0, 2'000));
  } else if (strikes(BucketFault::throttled)) {
    *outcome = Error{Code::timeout, "s3://simulated: 503 SlowDown"};
  } else if (strikes(BucketFault::lost_answer)) {
    events_.at(arrives, [effect] { static_cast<void>(effect()); });
  } else if (strikes(BucketFault::late_effect)) {
    events_.at(answered + milliseconds(random_.between(1, 6'000)), [effect] { static_cast<void>(effect()); });
  } else {
    events_.at(arrives, [effect, outcome] { *outcome = effect(); });
  }
  net.run_on(machine, answered, [outcome, done = std::move(done)] { done(std::move(*outcome)); });
}

Result<Buffer> SimBucket::get(const std::string& key, std::optional<tier::ByteRange> range) {
  const auto found = objects.find(key);
  if (found == objects.end()) return Error{Code::not_found, "s3://simulated/" + key + ": 404 NoSuchKey"};
  Bytes part = found->second;
  if (range) part = part.subspan(std::min<std::size_t>(range->at, part.size()));
  if (range) part = part.first(std::min<std::size_t>(range->size, part.size()));
  Buffer bytes(part.begin(), part.end());
  if (!bytes.empty() && strikes(BucketFault::flipped_bit))
    bytes[random_.below(bytes.size())] ^= std::byte{1} << random_.below(8);
  return bytes;
}

tier::Listing SimBucket::list(const std::string& prefix, const std::string& after) {
  const bool stale = strikes(BucketFault::stale_listing);
  std::set<std::string> keys;
  if (stale) keys.insert(removed_.begin(), removed_.end());
  std::erase_if(keys, [&](const std::string& key) { return !key.starts_with(prefix) || key <= after; });
  auto each = objects.upper_bound(std::max(prefix, after));
  for (; each != objects.end() && each->first.starts_with(prefix) && keys.size() <= 2 * listed_keys_max; ++each)
    if (!stale || random_.chance(3, 4)) keys.insert(each->first);
  tier::Listing listing{{keys.begin(), keys.end()}, keys.size() > listed_keys_max};
  listing.keys.resize(std::min(keys.size(), listed_keys_max));
  return listing;
}

void SimBucket::remove(const std::string& key) {
  if (!objects.contains(key)) return;
  removing(key);
  objects.erase(key);
  removed_.push_back(key);
  if (removed_.size() > remembered_removals) removed_.pop_front();
}

}  // namespace edgelog::sim::cluster
