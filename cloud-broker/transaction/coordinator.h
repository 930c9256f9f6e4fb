#pragma once
// The transactional ids of one partition of `__transaction_state`, with their timeouts and expiry. A pure core: only
// replay() changes a state, both while loading and after each append. Shard thread only.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cloud-broker/transaction/rules.h"
#include "cloud-broker/transaction/settings.h"

namespace edgelog::broker::transaction {

class Coordinator {
 public:
  struct Entry {
    State state;
    Offset offset;                 // of its record
    Instant deadline = never;      // timeout while ongoing, expiry while finished
    std::uint64_t connection = 0;  // on which its last request succeeded; not stored
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  explicit Coordinator(Settings settings) : settings_(settings) {}
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  void replay(Record record, Offset offset, Instant now, WallMillis wall);
  const Entry* find(std::string_view id) const;
  const Entries& entries() const { return entries_; }
  void used_on(const std::string& id, std::uint64_t connection) { entries_.at(id).connection = connection; }

  // The next record that time asks for: the abort of a transaction, or the tombstone of an idle id.
  std::optional<Record> due(Instant now) const;
  Instant deadline() const;
  // Unfinished transactions alone exceed the memory limit.
  bool full() const { return bytes_ > settings_.bytes_max && idle_.empty(); }
  // Whether an unfinished transaction will end what this producer has open in that partition.
  bool will_mark(Producer producer, const Participant& partition) const;
  // When each unfinished transaction began.
  const std::multiset<WallMillis>& unfinished() const { return unfinished_; }

 private:
  using Queue = std::set<std::pair<Instant, std::string_view>>;  // views of the keys of entries_

  void index(const std::string& id, const Entry& entry);
  void unindex(const std::string& id, const Entry& entry);
  Instant next_expiry() const;

  Settings settings_;
  Entries entries_;
  Queue ongoing_, idle_;
  std::multiset<WallMillis> unfinished_;
  std::set<std::pair<ProducerId, std::string_view>> unfinished_ids_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::broker::transaction
