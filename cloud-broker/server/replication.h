#pragma once
// How a shard takes part in a cluster: it opens its partitions here, hands on what the store reports, and is told what
// is committed and who leads. cloud-broker/cluster implements it; a broker that is alone has none. Shard thread only.
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/controller/reassignment.h"
#include "cloud-broker/server/cluster_view.h"
#include "cloud-broker/server/transactions/transaction_mail.h"
#include "cloud-broker/tier/replacement.h"

namespace edgelog::broker {

class Replication : public ClusterView {
 public:
  using Answer = std::function<void(std::optional<Buffer> response)>;  // none: not answered, or to be closed
  struct Events {
    std::function<void(std::span<Partition* const>)> committed;
    // Another broker leads it now, or this one, or its leading() changed.
    std::function<void(const PartitionId&)> leading_changed;
    // A client's request that another broker passed on, without its length.
    std::function<void(const Caller& caller, Bytes frame, Answer)> forwarded;
    // Leaders report to the controller, again and again until it has written that down.
    std::function<void(const std::vector<Settled>&)> settled;
    // This broker's copy is of no use: others have compacted what it missed. It is to be deleted and made again.
    std::function<void(const PartitionId&)> old_copy;
    std::function<void(NodeId from, const TransactionMail&)> transactions;
    std::function<void(const PartitionId&, const Tier& next)> uploaded;       // on the controller: report_upload()
    std::function<void(const std::string& generation)> continuity_confirmed;  // on the controller: report_continuity()
    // Whether a replica that has lost data has all that the bucket has. It is asked again until it has.
    std::function<bool(const PartitionId&, const tier::Replacement&)> caught_up_with_bucket;
    std::function<std::string(const PartitionId&)> name;  // for operators, such as doors-3
    std::function<void()> turn_soon;
  };

  // `metadata`: the partition that all brokers keep; its leader is the controller.
  virtual Status start(Store& store, Partition& metadata, Events events) = 0;
  struct Placement {
    std::vector<NodeId> voters;               // that shall be, the preferred leader first
    bool founded = false;                     // these began it. Otherwise its log says who votes
    std::optional<std::int32_t> change = {};  // to be reported by the leader, once they vote
  };
  // Called again when the placement changes.
  virtual void open(Partition& partition, const Placement& placement) = 0;
  virtual void remove(const PartitionId& partition) = 0;     // before the store removes it: its topic was deleted
  virtual void drop_copy(const PartitionId& partition) = 0;  // likewise, but others keep it
  // Asked again until it may: the partition's leader has to agree.
  virtual bool may_drop_copy(const PartitionId& partition) = 0;
  virtual void flushed(std::span<Partition* const> partitions) = 0;
  virtual void written(std::span<Partition* const> partitions) = 0;
  virtual void start_flushed(std::span<Partition* const> partitions) = 0;
  // Whether a majority of the partition's voters has a log start of at least `start` on disk. Only its leader knows.
  virtual bool start_committed(const PartitionId& partition, Offset start) const = 0;
  virtual void end_of_turn() = 0;  // before the store's
  // Has the controller answer a client's request.
  virtual void forward(const Caller& caller, Bytes frame, Answer answer) = 0;
  // Has that broker answer a request.
  virtual void forward_to(NodeId node, const Caller& caller, Bytes frame, Answer answer) = 0;
  // Lost if that broker is unreachable.
  virtual void send(NodeId to, const TransactionMail& mail) = 0;
  // Asks the controller to commit a manifest. Lost if there is none, or it is unreachable.
  virtual void report_upload(const PartitionId& partition, const Tier& next) = 0;
  // Tells the controller, just as unreliably, that this broker has been running since the cluster wrote to that
  // generation of its bucket.
  virtual void report_continuity(const std::string& generation) = 0;
  // These are no members any more, although the settings name them. They cease to vote in the metadata.
  virtual void set_removed(const std::set<NodeId>& removed) = 0;
  virtual bool disk_full(NodeId node) const = 0;  // or it hangs; of another broker, when it last answered
  // Whether another broker had the feature (common/wire/features.h) when it was last reached.
  virtual bool supports(NodeId peer, std::string_view feature) const = 0;
  // Whether it has all metadata that was committed when it last heard of the controller.
  virtual bool has_all_metadata() const = 0;
  // Hands leadership to others before this broker stops, then calls `done`: within two seconds.
  virtual void leave(std::function<void()> done) = 0;
  // Asks the leaders of these partitions to hand over to the first of their replicas.
  virtual void prefer(const std::vector<PartitionId>& partitions) = 0;
  // No majority of the brokers answers: nothing can be committed.
  virtual bool alone() const = 0;
  // None has answered for so long that the others may have elected new leaders.
  virtual bool cut_off() const = 0;
  // The time of day to work with: `own`, unless most brokers' clocks contradict it. Cheap.
  virtual WallMillis agreed_time(Instant now, WallMillis own) const = 0;
  // The store is about to close: nothing is appended, voted or answered from now on.
  virtual void stop() = 0;
  // Whether what this broker takes itself to lead is surely led by nobody else: a majority answered so recently
  // that it cannot have given up this leader. Cheap.
  virtual bool certain() const = 0;
};

}  // namespace edgelog::broker
