#pragma once
// Batches on their way to one broker over one connection. What waits while requests are under way goes out
// together: one batch a partition and request (Kafka takes no more), in order within each partition; partitions take
// turns. The work for a batch does not grow with what waits. Owner's thread only.
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/client/broker_link.h"
#include "common/wire/produce.h"

namespace edgelog::client {

using ProduceToken = Strong<struct ProduceTokenTag, std::uint64_t>;

struct ProduceOptions {
  std::size_t requests_max = 16;            // under way at once
  std::size_t request_bytes_max = 1 << 20;  // but one batch goes in any case
  std::size_t request_batches_max = 256;
  std::size_t waiting_max = 65'536;   // batches
  Duration log_timeout = seconds(8);  // how long the leader may wait for its replicas
  Duration answer_timeout = seconds(12);
};

struct ProduceResult {
  wire::ErrorCode error = wire::ErrorCode::none;
  Offset offset{-1};
  LeaderEpoch leader_epoch{-1};  // as it was known when produce() was called
  std::string message;           // the log's own words, if any
};

class ProduceLane {
 public:
  struct Batch {
    ProduceToken token;
    LeaderEpoch leader_epoch;
    std::shared_ptr<const Buffer> bytes;
    Instant not_after;
    std::function<void(const ProduceResult&)> done;
  };
  // `failed` is told of each error before the batch's own callback.
  ProduceLane(const ProduceOptions& options, const std::string& client_id, BrokerLink& link, Timer& timer,
              std::function<void(wire::ErrorCode)> failed)
      : options_(options), client_id_(client_id), link_(link), timer_(timer), failed_(std::move(failed)) {}

  // False: too many wait.
  bool add(const std::string& topic, PartitionIndex partition, Batch&& batch);
  bool cancel(ProduceToken token);
  // Sends what may be sent, and fails what waits for too long.
  void tick();
  // The connection is gone: what waited for it fails.
  void fail_waiting(wire::ErrorCode error);
  Instant deadline() const;
  bool waits() const { return waiting_ > 0; }

 private:
  // A queue stays when it is empty: there are as many as partitions.
  using Name = std::pair<std::string, PartitionIndex>;
  using Queue = std::pair<const Name, std::deque<Batch>>;
  struct Taken {
    const Name* partition;
    Batch batch;
  };
  using Sent = std::vector<Taken>;  // by partition

  bool may_send() const { return under_way_ < options_.requests_max && link_.ready() && !link_.held(); }
  Batch take_front(Queue& queue);
  Sent gather(std::vector<Batch>& late);
  void drop_late(std::vector<Batch>& late);
  bool send(const std::shared_ptr<Sent>& batches);
  void answered(Sent& batches, wire::ErrorCode error, wire::Version version, Bytes body);
  void finish(Batch& batch, const ProduceResult& result);

  const ProduceOptions& options_;
  const std::string& client_id_;
  BrokerLink& link_;
  Timer& timer_;
  const std::function<void(wire::ErrorCode)> failed_;
  std::map<Name, std::deque<Batch>> queues_;
  std::deque<Queue*> turns_;  // those with something waiting, by whose turn it is
  std::size_t waiting_ = 0;   // batches in all queues
  Instant late_at_ = never;   // nothing is late before
  std::size_t under_way_ = 0;
};

}  // namespace edgelog::client
