#pragma once
// The records of `__transaction_state`: the whole state of a transactional id, keyed by that id.
// docs/internals/formats.md, "Transactions".
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/time.h"

namespace edgelog::broker::transaction {

struct Producer {
  ProducerId id{no_producer};
  ProducerEpoch epoch{-1};
  auto operator<=>(const Producer&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.id);
    v.field(m.epoch);
  }
};

// A partition that takes part in a transaction.
struct Participant {
  Uuid topic{};
  PartitionIndex index;
  auto operator<=>(const Participant&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.topic);
    v.field(m.index);
  }
};

// Numbered as in Kafka.
enum class Phase : std::uint8_t { empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort };
std::string_view phase_name(Phase phase);
bool is_phase_name(std::string_view name);

struct State {
  Producer producer;
  Producer previous;  // may claim this epoch: it asked for it (KIP-360), or timed out (KIP-588)
  Phase phase = Phase::empty;
  std::int32_t timeout_ms = 0;
  WallMillis started{-1}, updated{-1};
  std::vector<Participant> partitions;  // sorted

  bool prepared() const { return phase == Phase::prepare_commit || phase == Phase::prepare_abort; }
  bool unfinished() const { return phase == Phase::ongoing || prepared(); }
  bool commits() const { return phase == Phase::prepare_commit || phase == Phase::complete_commit; }
  bool operator==(const State&) const = default;
  static void describe(auto& v, auto& m) {
    v.field(m.producer);
    v.field(m.previous);
    v.field(m.phase);
    v.field(m.timeout_ms);
    v.field(m.started);
    v.field(m.updated);
    v.field(m.partitions);
  }
};

struct Record {
  std::string id;
  std::optional<State> state;  // none: the id expired
  bool operator==(const Record&) const = default;
};

Buffer encode_key(const Record& record);
std::optional<Buffer> encode_value(const Record& record);
// Nothing if it is malformed or of a later version.
std::optional<Record> decode(Bytes key, std::optional<Bytes> value);

}  // namespace edgelog::broker::transaction
