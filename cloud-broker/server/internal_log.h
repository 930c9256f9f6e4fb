#pragma once
// An internal partition as a coordinator's log: records go in as one batch and come out again at start.
#include <functional>
#include <optional>
#include <span>

#include "cloud-broker/partition/partition.h"
#include "common/base/result.h"
#include "common/record/builder.h"
#include "common/record/transaction_marker.h"

namespace edgelog::broker {

struct LogRecord {
  Buffer key;
  std::optional<Buffer> value;  // none: a tombstone
  Uuid topic_id = {};           // of the topic that it is about; unless zero, it is written as a header
};

struct ReplayedRecord {
  Bytes key;
  std::optional<Bytes> value;
  Offset offset;
  ProducerId producer{no_producer};                      // set inside a transaction
  std::optional<record::TransactionMarker> marker = {};  // instead of key and value
  Uuid topic_id = {};
  WallMillis at{};  // when it was appended
};

class InternalLog {
 public:
  // All of them or none, in one batch. At least one. With a producer, they belong to its transaction.
  AppendResult append(Partition& partition, std::span<const LogRecord> records, WallMillis wall,
                      ProducerId producer = no_producer, ProducerEpoch epoch = ProducerEpoch{-1});
  // Every record from the log's start to its end, in order; `take` may end it with an error.
  using Take = std::function<Status(const ReplayedRecord&)>;
  Status replay(Partition& partition, const Take& take);
  // A piece of what lies in [from, to); gives the offset where the next piece begins.
  Result<Offset> replay_some(Partition& partition, Offset from, Offset to, const Take& take);
  Status replay_batches(Bytes run, const Take& take);

 private:
  record::BatchBuilder builder_;
  record::Compressor compressor_;
  record::Scratch scratch_;
};

}  // namespace edgelog::broker
