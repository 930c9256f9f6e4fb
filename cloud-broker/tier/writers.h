#pragma once
// What a manifest remembers of the transactional producers that wrote to its partition lately. A restore learns from
// it which transactions the bucket holds only in part. Pure functions.
#include <vector>

#include "cloud-broker/producers/transactions.h"

namespace edgelog::broker::tier {

// How long a producer is remembered after its last marker, and so how far back a restore aborts transactions.
inline constexpr std::int64_t writer_memory_ms = 2 * 3'600'000;

// Where the coordinator's log decides a transaction. It grows with each transaction of a producer.
struct Decision {
  LeaderEpoch epoch{-1};
  Offset offset{-1};
  auto operator<=>(const Decision&) const = default;
};

struct Writer {
  ProducerId producer;
  ProducerEpoch epoch{-1};
  Offset first, last;           // It has no batch before `first`, unless it was forgotten in between.
  std::int64_t timestamp = -1;  // of its last marker
  Decision decision = {};       // of its last marker
  bool open = false;            // Records follow that marker.
  bool operator==(const Writer&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.producer);
    v.field(m.epoch);
    v.field(m.first);
    v.field(m.last);
    v.field(m.timestamp);
    v.field(m.decision.epoch);
    v.field(m.decision.offset);
    v.field(m.open);
  }
};
using Writers = std::vector<Writer>;  // by producer

// `batches` are whole, and follow all that `writers` has seen.
void follow_writers(Writers& writers, Bytes batches);
// Adds the partition's last markers below `end`, which retention or compaction may have kept from the bucket.
void add_markers(Writers& writers, const Transactions& known, Offset end);
void forget_writers(Writers& writers, std::int64_t newest_append_ms);
const Writer* find_writer(const Writers& writers, ProducerId producer);

}  // namespace edgelog::broker::tier
