#pragma once
// Manifests, footers and blocks in memory, checked and decoded. Asking for one that is missing begins its download,
// which outlives the request that asked. What has arrived is protected for a moment until it is read, and downloads
// wait while too much is protected, so many readers cannot evict each other's blocks for ever. Shard thread only.
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/object.h"

namespace edgelog::broker::tier {

enum class Need : std::uint8_t { now, ahead };

class Cache {
 public:
  template <class T>
  struct Found {
    std::shared_ptr<const T> value;  // null: not yet
    std::string overdue = {};        // why it has been missing for longer than Settings::read_timeout
    bool read_ahead = false;         // it was loaded before it was needed
  };

  // `loaded` is told for which partition a download has succeeded.
  Cache(Environment& environment, std::function<void(const PartitionId&)> loaded)
      : environment_(environment), loaded_(std::move(loaded)) {}
  Found<Manifest> manifest(const PartitionId& partition, const std::string& key, Need need);
  Found<Footer> footer(const PartitionId& partition, const Entry& object, Need need);
  Found<Buffer> block(const PartitionId& partition, const std::string& key, const Block& block, Need need);
  void tick();

 private:
  using Key = std::pair<std::string, std::uint64_t>;  // of the object, and the position in it
  using Content = std::variant<Manifest, Footer, Buffer>;
  struct Request {
    PartitionId partition;
    Key key;
    std::optional<ByteRange> range;
    std::uint64_t bytes = 0;  // in memory, as far as that is known
    std::function<Result<Content>(Bytes)> decode;
    bool is_block = false;
  };
  struct Item {
    std::shared_ptr<const Content> content;
    std::uint64_t bytes = 0;
    bool loading = false, read_ahead = false;
    std::optional<Instant> protected_until;  // set while it loads, and until it is read
    Instant wanted_since{}, wanted_last{}, retry_at{};
    int failures = 0;
    std::string failure;
    std::list<Key>::iterator age;  // in order_, once it has content
  };

  template <class T>
  Found<T> find(const Request& request, Need need);
  Item* want(const Request& request, Need need);
  bool may_load(const Request& request, Need need) const;
  void load(const Request& request, Item& item);
  void arrived(const Request& request, Result<Content> content, std::uint64_t bytes);
  void unprotect(Item& item);
  void evict();

  Environment& environment_;
  std::function<void(const PartitionId&)> loaded_;
  std::map<Key, Item> items_;
  std::list<Key> order_;  // the least recently used first
  std::uint64_t bytes_ = 0, protected_bytes_ = 0;
  std::size_t loading_ = 0;
  Instant ahead_paused_until_{};
};

}  // namespace edgelog::broker::tier
