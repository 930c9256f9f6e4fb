#pragma once
// Writes events to one topic as an idempotent producer with acks=all: a retry stores nothing twice.
#include "common/record/builder.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

class Writer {
 public:
  Writer(Cluster& cluster, std::string topic);

  // Gathers the event; may flush() those before it. Code::full: the event is too large for the topic.
  Status add(PartitionIndex partition, std::optional<Bytes> key, std::optional<Bytes> value,
             std::span<const record::HeaderView> headers = {});
  // The same with a timestamp other than the present.
  Status add_at(std::int64_t time_ms, PartitionIndex partition, std::optional<Bytes> key, std::optional<Bytes> value,
                std::span<const record::HeaderView> headers);
  Status flush();
  // Call it before the first event. A producer without transactions may choose a later epoch than it got (KIP-360).
  void use_epoch(ProducerEpoch epoch) { producer_.producer_epoch = epoch; }

  struct Stored {
    std::int64_t events = 0;
    PartitionIndex partition;  // of the last one
    Offset offset{unknown};
  };
  const Stored& stored() const { return stored_; }

 private:
  struct Pending {
    record::BatchBuilder batch;
    Sequence sequence{0};
  };
  Status get_producer_id();
  Status send(PartitionIndex partition, Pending& pending);

  Cluster& cluster_;
  const std::string topic_;
  record::BatchBuilder::Finish producer_;
  record::Compressor compressor_;
  std::map<PartitionIndex, Pending> pending_;
  std::size_t pending_bytes_ = 0, batch_bytes_max_ = SIZE_MAX;
  Stored stored_;
};

}  // namespace edgelog::ops
