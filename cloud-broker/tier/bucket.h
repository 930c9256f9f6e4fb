#pragma once
// The bucket as a shard sees it. Every call returns at once and completes later, on the shard's thread, unless the
// process ends first. A call that failed may still take effect, even much later. Nothing is tried twice here.
// Implementations: cloud-broker/adapters/threaded_bucket.h, and the simulator's.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace edgelog::broker::tier {

struct ByteRange {
  std::uint64_t at = 0, size = 0;
};

struct Listing {
  std::vector<std::string> keys;  // ascending; recent changes may be missing
  bool more = false;
};

class Bucket {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;

  virtual ~Bucket() = default;
  virtual std::string name() const = 0;  // for operators
  virtual void put(const std::string& key, Buffer bytes, Done<Ok> done) = 0;
  // The whole object, or a part of it. Code::not_found: there is none.
  virtual void get(const std::string& key, std::optional<ByteRange> range, Done<Buffer> done) = 0;
  // The first keys that begin with `prefix` and sort behind `after`.
  virtual void list(const std::string& prefix, const std::string& after, Done<Listing> done) = 0;
  virtual void remove(const std::string& key, Done<Ok> done) = 0;  // succeeds if there is none
  // Where the store keeps deleted objects as old versions, this deletes those below `prefix` for good.
  virtual void remove_old_versions(const std::string& prefix, Done<Ok> done) = 0;
  // Runs `work` on another thread, for compressing and checking, and then `done` on this one.
  virtual void compute(std::function<void()> work, std::function<void()> done) = 0;
  // While the metadata names no object, a folder that does not exist is created. Later it would be a missing mount.
  virtual void expect_empty(bool /*empty*/) {}
  // What the operator should change in the store, or empty.
  virtual std::string warning() const { return {}; }
};

}  // namespace edgelog::broker::tier
