#pragma once
// One attempt of a leader at the next manifest of a partition: it loads the latest, drops what retention has taken,
// writes objects, and stores the new manifest. It commits nothing, so whatever fails leaves only objects that nobody
// names. It keeps itself alive until it is done. Shard thread only, but for what it hands to Bucket::compute().
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/drivers/lookups.h"
#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/object.h"

namespace edgelog::broker::tier {

enum class Task : std::uint8_t {
  expire,   // writes no object
  append,   // the next stable records
  rewrite,  // the first object, without its deleted records
  merge,    // small objects into one
  repair,   // an object that is damaged, or is listed by a manifest or page with a damaged copy
  rebuild,  // everything from this broker's disk, without a look at the latest manifest
};

// Whether records lie between the committed end of the bucket and this replica's disk. Only a later manifest has them.
inline bool has_gap(const Partition& replica, const Tier& tier) {
  return !tier.whole && std::max(tier.end, replica.log_start()) < replica.local_start();
}

// Whether the latest manifest lies in a folder of an earlier generation.
inline bool is_borrowed(const Tier& tier) { return !tier.manifest.empty() && !tier.manifest.starts_with(tier.folder); }

struct Order {
  PartitionId partition;
  Tier latest;
  Task task = Task::expire;
  Offset damaged{-1};  // for a repair: an offset in the object
};

struct Uploaded {
  std::optional<Tier> next;  // none: there was nothing to change
  std::uint64_t stored_bytes = 0;
  bool caught_up = false;  // with what was stable when it began
  bool mergeable = false;
};

class Upload : public std::enable_shared_from_this<Upload> {
 public:
  // Code::closed: this broker no longer leads the partition.
  using Done = std::function<void(Result<Uploaded>)>;
  Upload(Environment& environment, Order order, Done done);
  void start();

 private:
  // upload.cc
  Partition* partition() const;  // null: the attempt is over, and the caller was told
  void fail(Error error) const { done_(std::move(error)); }
  void put(const std::string& key, Buffer bytes, std::function<void()> then);
  void put_with_retries(const std::string& key, const std::shared_ptr<Buffer>& bytes, const std::function<void()>& then,
                        int attempt);
  std::string fresh_key(KeyKind kind) { return next_key(order_.latest, environment_.prng.next(), kind); }
  void begin();
  void expire();
  void choose(Partition& partition);
  void store_producers();
  void store_pages();
  void store_manifest();

  // upload_manifests.cc
  void load(const std::string& key, const Bucket::Done<Manifest>& done, int attempt = 1);
  void find_former_end(Keys folders);
  void upload_at_least(Offset end);
  void load_latest();
  bool is_outdated(const Manifest& latest) const;
  void find_newer(const Error& why);
  void replace_lost(const Error& why, std::optional<Manifest> newer);
  void open(std::size_t page);
  void put_twice(const Manifest& manifest, std::function<void()> then);

  // upload_objects.cc
  void begin_object(Offset base);
  bool is_object_full(const Retention& retention) const;
  void read_disk(bool loaded);
  Status read_some(Partition& partition);
  void pack_run();
  void read_bucket(std::size_t entry);
  void store_object();

  Environment& environment_;
  Order order_;
  const Done done_;
  LeaderEpoch epoch_{-1};
  Manifest manifest_;
  std::set<std::string> lost_pages_;
  bool reshaped_ = false;  // A manifest is stored even if it lists the same records.
  Stretch replaced_;       // by the object that is being built; none where it is appended
  Offset at_least_{0};     // where the objects of this attempt end at the earliest
  Offset until_;           // where the objects of this attempt end at the latest
  std::optional<ObjectBuilder> builder_;
  Run run_;
  Producers producers_;  // of the batches that were appended
  Uploaded outcome_;
};

}  // namespace edgelog::broker::tier
