#pragma once
// The model of the transactional clients. Each transaction has a number, writes it to every place, and commits it as
// its group's offset. So each of these tells whether it committed, and all must agree.
#include <array>
#include <map>
#include <string>
#include <vector>

#include "common/wire/fetch.h"
#include "tests/sim/cluster/checker.h"

namespace edgelog::sim::cluster {

struct LedgerPlace {
  const char* topic;
  PartitionIndex index;
};
inline constexpr std::array<LedgerPlace, 3> ledger_places{
    {{"ledger", PartitionIndex{0}}, {"ledger", PartitionIndex{1}}, {"balances", PartitionIndex{0}}}};
inline constexpr std::size_t trimmed_place = 1, compacted_place = 2;

class Ledger {
 public:
  using Number = std::int64_t;
  using Visible = std::map<Offset, Number>;
  using Aborted = std::vector<wire::FetchResponse::Topic::Partition::Aborted>;

  explicit Ledger(Checker& checker) : checker_(checker) {}

  Number begin(std::string key);
  const std::string& key(Number number) const { return entries_.at(number).key; }
  void commit_sent(Number number) { entries_.at(number).may_commit = true; }
  void observed(Number number, bool committed, std::string_view source);

  // Filters a response as Kafka's consumer does. Returns the offset to fetch next.
  Offset read(Bytes batches, const Aborted& aborted, Offset from, Visible& into);
  // All that a consumer has read from an uncompacted place.
  void check_complete(const Visible& visible);
  // A healed replica must show what the consumer saw, or the last committed value of each key.
  void check_replica(edgelog::broker::Partition& partition, const Visible* consumed);

 private:
  struct Entry {
    std::string key;
    bool may_commit = false;
    std::optional<bool> committed = {};
  };
  Checker& checker_;
  std::map<Number, Entry> entries_;
};

}  // namespace edgelog::sim::cluster
