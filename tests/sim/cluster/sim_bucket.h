#pragma once
// A bucket with the faults of a real one. A request takes effect whether or not its sender lives to hear of it.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "cloud-broker/tier/bucket.h"
#include "tests/sim/cluster/net.h"

namespace edgelog::sim::cluster {

namespace tier = edgelog::broker::tier;

enum class BucketFault : unsigned char { dead, throttled, lost_answer, late_effect, stale_listing, flipped_bit };
inline constexpr std::array<std::string_view, 6> bucket_fault_names{
    "dead bucket",   "throttled request",        "lost answer of the bucket", "request that takes effect late",
    "stale listing", "bit flipped in a download"};

class SimBucket {
 public:
  SimBucket(Events& events, Net& net, Prng& random) : events_(events), net_(net), random_(random) {}
  // How that machine's broker reaches it.
  std::unique_ptr<tier::Bucket> port(int machine) { return port(net_, machine); }
  std::unique_ptr<tier::Bucket> port(Net& net, int machine);  // of another cluster

  std::map<std::string, Buffer> objects;
  std::function<void(const std::string& key)> removing = [](const std::string&) {};
  Duration latency_max = milliseconds(20);
  std::array<std::uint64_t, bucket_fault_names.size()> percent{}, faults{};  // of requests, by BucketFault
  void set(BucketFault fault, std::uint64_t share) { percent[static_cast<std::size_t>(fault)] = share; }

 private:
  class Port;
  bool strikes(BucketFault fault);
  Duration latency() { return Duration{random_.between(100'000, latency_max.value())}; }
  template <class T>
  void request(Net& net, int machine, std::function<Result<T>()> effect, tier::Bucket::Done<T> done);
  Result<Buffer> get(const std::string& key, std::optional<tier::ByteRange> range);
  tier::Listing list(const std::string& prefix, const std::string& after);
  void remove(const std::string& key);

  Events& events_;
  Net& net_;
  Prng& random_;
  std::deque<std::string> removed_;  // lately, which a stale listing still shows
};

}  // namespace edgelog::sim::cluster
