#pragma once
// Writes one site's replayed events to one topic, each request's as an import of its own. It leaves out the letters
// that the topic has, whoever wrote them (R2, R3).
#include <unordered_set>

#include "cli/import/records.h"
#include "cli/replay/remapper.h"

namespace edgelog::ops::replaying {

struct LetterEvents {
  std::uint64_t letter_id = 0;
  std::optional<std::uint64_t> identity;  // as in Remapped
  std::vector<ReplayedEvent> events;      // all of one topic
};

class EventWriter {
 public:
  // No event of these letters was written before `since_ms`.
  EventWriter(Cluster& cluster, std::string site, std::string topic, std::int64_t since_ms);

  // It ends early once `is_open` says no. Code::closed: the request's import has been undone.
  using IsOpen = std::function<Result<bool>()>;
  Status write(std::int64_t request_id, const std::vector<LetterEvents>& letters, const importing::Target& target,
               const IsOpen& is_open);
  // How many events of the request the topic has.
  std::int64_t stored(std::int64_t request_id) const;

 private:
  using Batch = std::vector<const LetterEvents*>;

  Status read_on();
  void note(const EventView& event);
  Result<importing::ImportRecord> record_for(std::int64_t request_id, const std::vector<LetterEvents>& letters);
  Batch next_batch(const std::vector<LetterEvents>& letters, std::int64_t bytes_max) const;
  Status send(const importing::ImportRecord& record, const Batch& batch);
  Status store(const importing::ImportRecord& record, const Batch& batch);
  Status store_all(const importing::ImportRecord& record, const std::vector<LetterEvents>& letters,
                   std::int64_t batch_bytes, const IsOpen& is_open);

  Cluster& cluster_;
  const std::string site_, topic_;
  const std::int64_t since_ms_;
  Offsets next_;  // by partition
  std::set<ProducerId> undone_;
  std::unordered_set<std::uint64_t> present_;                                // ids and identities of letters
  std::map<std::string, std::map<PartitionIndex, std::int64_t>> sequences_;  // by import
};

}  // namespace edgelog::ops::replaying
