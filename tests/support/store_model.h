#pragma once
// What a partition must hold: every batch as it was appended, and what follows from them for readers, producers and
// retention.
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/partition/partition.h"
#include "cloud-broker/producers/producers.h"
#include "tests/support/batches.h"

namespace edgelog::testing {

// One batch as it was appended: what a reader must find at its offset.
struct ModelBatch {
  std::int64_t base = 0, end = 0, appended_ms = 0, bytes = 0, youngest = -1;
  std::uint32_t crc = 0;
  LeaderEpoch epoch;
  broker::ProducerBatch producer;
  BatchSpec spec;
};

// Ids whose last batch lies below `before` were forgotten when the log ended at `at`.
struct Forgotten {
  std::int64_t at = 0, before = 0;
  broker::ProducerKind kind{};
  LeaderEpoch epoch{};
  bool operator==(const Forgotten&) const = default;
};

struct Truncation {
  std::int64_t to = 0;
  LeaderEpoch epoch{};
};

struct ModelPartition {
  broker::TopicSettings settings;
  std::deque<ModelBatch> batches;        // all of them; the last ones may be lost in a crash
  std::int64_t acknowledged = 0;         // committed as seen by clients
  std::int64_t acknowledged_before = 0;  // before the latest round: a flipped bit may pass for a torn tail there
  std::int64_t log_start = 0;
  bool create_durable = false, removing = false, damaged = false;
  bool truncating = false;                             // it takes no appends
  std::optional<Truncation> truncation;                // that was asked for, until its outcome is known
  std::map<std::int64_t, std::deque<BatchSpec>> sent;  // by producer id: latest last
  std::map<std::int64_t, std::int32_t> next_sequence;
  std::vector<Forgotten> forgotten;
  std::size_t forgotten_durably = 0;  // of them, the first ones

  std::int64_t end() const { return batches.empty() ? 0 : batches.back().end; }
  const ModelBatch* at(std::int64_t base) const;  // nullptr: none begins there
  void append(const ModelBatch& batch);
  void cut(std::int64_t end);  // what begins there or later is lost
  // `truncation` has taken effect, and has undone the forgetting that lay behind its end or in a later epoch.
  void end_truncation();
  // What the log and what was forgotten leave of its producers; `sent` and `next_sequence` follow.
  broker::Producers replay(std::span<const Forgotten> what);
  // Of what was not durably forgotten a crash may have left a beginning: whether that explains the producers found.
  bool restart(const Buffer& producers, std::size_t durably);
  std::int64_t youngest(std::int64_t committed) const;  // latest timestamp from log start on
  // Not empty: a batch that retention took, moving log start to `start`, though the settings keep it.
  std::string taken_too_early(std::int64_t start, std::int64_t wall_ms) const;

 private:
  void count(const ModelBatch& batch);
  bool explains(const Buffer& producers, std::size_t durably);
};

// A partition as it was before its latest truncation.
struct BeforeTruncation {
  decltype(ModelPartition::batches) batches;
  decltype(ModelPartition::forgotten) forgotten;
  std::uint64_t round = 0;    // of this process, which made the truncation durable
  std::uint32_t version = 0;  // of the segment that it began
};

}  // namespace edgelog::testing
