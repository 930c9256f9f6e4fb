#include "ops/adapters/arrivals.h"

#include <set>

#include "ops/kafka/reader.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

constexpr std::chrono::milliseconds arrivals_pause{50};

// What the offsets [from, next) of a partition hold. Forgetting them is always safe, since it wakes those who wait.
struct PartitionTail {
  static constexpr std::size_t sites_max = 20'000;
  static constexpr std::int64_t unread_max = 20'000;

  std::int64_t from = unknown, next = unknown;
  std::map<std::size_t, std::int64_t> last_by_site = {};

  static std::size_t site_hash(std::string_view key) { return std::hash<std::string_view>{}(sites::site_of(key)); }

  bool can_continue_to(std::int64_t end) const {
    return next >= 0 && end >= next && end - next <= unread_max && last_by_site.size() <= sites_max;
  }

  bool may_have(std::int64_t offset, const std::vector<std::string>& paths) const {
    if (offset >= next) return false;
    if (offset < from || paths.empty()) return true;
    return std::ranges::any_of(paths, [&](const std::string& path) {
      const auto last = last_by_site.find(site_hash(path));
      return last != last_by_site.end() && last->second >= offset;
    });
  }
};

}  // namespace

// It belongs to the thread of Arrivals.
class Arrivals::Tails {
 public:
  explicit Tails(const ClusterOptions& options) : cluster_(options) {}

  // Nothing is retried here, so that a partition without a leader delays no other.
  void read_on(const std::set<std::string>& names) {
    if (io::boottime_now() >= refresh_at_) {
      std::ignore = cluster_.refresh();
      refresh_at_ = io::boottime_now() + seconds(1);
    }
    std::erase_if(by_topic_, [&](const auto& entry) { return !names.contains(entry.first); });
    std::vector<Topic> topics;
    for (const std::string& name : names)
      if (const Topic* topic = find_named(cluster_.topics(), name)) topics.push_back(*topic);
    add_offsets(cluster_, topics, true);
    for (const Topic& topic : topics) {
      std::vector<PartitionTail>& tails = by_topic_[topic.name];
      tails.resize(topic.partitions.size());
      for (std::size_t i = 0; i < tails.size(); ++i) read_partition(topic.name, topic.partitions[i], tails[i]);
    }
  }

  bool may_have(const Awaited& awaited) const {
    const auto tails = by_topic_.find(awaited.topic);
    if (tails == by_topic_.end()) return false;
    for (std::size_t i = 0; i < tails->second.size(); ++i)
      if (tails->second[i].may_have(i < awaited.offsets.size() ? awaited.offsets[i] : 0, awaited.paths)) return true;
    return false;
  }

 private:
  void read_partition(const std::string& topic, const Partition& partition, PartitionTail& tail) {
    if (partition.offline()) return;
    const Reader::Visit note = [&tail](const EventView& event) {
      tail.last_by_site[PartitionTail::site_hash(event.key())] = event.offset;
      return true;
    };
    bool is_whole = tail.can_continue_to(partition.end);
    for (Range range{partition.index, tail.next, partition.end}; is_whole && range.size() > 0;)
      is_whole = static_cast<bool>(reader_.read_some(topic, range, note));
    if (!is_whole) tail = {.from = partition.end};
    tail.next = partition.end;
  }

  Cluster cluster_;
  Reader reader_{cluster_};
  Instant refresh_at_{};
  std::map<std::string, std::vector<PartitionTail>> by_topic_;
};

Arrivals::Arrivals(ClusterOptions options) : thread_([this, options = std::move(options)] { run(options); }) {}

Arrivals::~Arrivals() {
  stop();
  thread_.join();
}

void Arrivals::stop() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  changed_.notify_one();
  for (Waiter* waiter : waiters_) waiter->woken.notify_one();
}

bool Arrivals::await(const Awaited& awaited, Instant deadline) {
  std::unique_lock lock(mutex_);
  Waiter waiter{awaited};
  const auto place = waiters_.insert(waiters_.end(), &waiter);
  changed_.notify_one();
  const std::chrono::nanoseconds left((deadline - io::boottime_now()).value());
  waiter.woken.wait_for(lock, left, [&] { return waiter.has_news || stopping_; });
  waiters_.erase(place);
  return waiter.has_news;
}

void Arrivals::wake_waiters(const Tails& tails) {
  for (Waiter* waiter : waiters_) {
    if (!tails.may_have(waiter->awaited)) continue;
    waiter->has_news = true;
    waiter->woken.notify_one();
  }
}

void Arrivals::run(const ClusterOptions& options) {
  Tails tails(options);
  for (std::unique_lock lock(mutex_);;) {
    changed_.wait(lock, [this] { return stopping_ || !waiters_.empty(); });
    if (stopping_) return;
    std::set<std::string> topics;
    for (const Waiter* waiter : waiters_) topics.insert(waiter->awaited.topic);
    lock.unlock();
    tails.read_on(topics);
    lock.lock();
    wake_waiters(tails);
    changed_.wait_for(lock, arrivals_pause, [this] { return stopping_; });
  }
}

}  // namespace edgelog::ops
