#pragma once
// Lets a forward Scan take the beginnings of its ranges from batches that another reader has fetched. Each event passes
// the same checks as one from the broker. All other offsets come from where they would have come. It must outlive the
// scan. One thread.
#include "ops/kafka/scan.h"
#include "ops/kafka/tail.h"

namespace edgelog::ops {

class RecentEvents final : public EarlierEvents {
 public:
  // Puts itself in front of `search.earlier`, which must be set. `login` is that of the scan's cluster.
  RecentEvents(const ClusterOptions& login, Search& search, std::vector<TailPart> parts);

  // Whether a scan of these ranges reads nothing else.
  bool covers(const std::vector<Range>& ranges) const;

  std::int64_t end(PartitionIndex partition) const override;
  std::optional<std::int64_t> ended_ms(PartitionIndex partition) const override { return other_.ended_ms(partition); }
  Result<Step> read_some(const Search& search, Range& range, std::size_t bytes_max) const override;
  bool repeats(const EventView& event) override { return other_.repeats(event); }
  Status renew(Cluster& cluster) override { return other_.renew(cluster); }

 private:
  // Null unless a part has the first offset of the range.
  const TailPart* part_at(const Range& range) const;

  const ClusterOptions& login_;
  const TakenBack taken_back_{login_};
  EarlierEvents& other_;
  std::map<PartitionIndex, TailPart> parts_;
};

}  // namespace edgelog::ops
