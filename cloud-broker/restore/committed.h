#pragma once
// Tells which batches of a saved partition a consumer would have read. It needs two passes over them, since a
// transaction's outcome follows its records. Pure.
#include <map>
#include <set>

#include "cloud-broker/restore/outline.h"
#include "common/record/batch.h"

namespace edgelog::restore {

// The producers whose last transaction was decided as committed, although the file may lack its markers.
Result<std::set<ProducerId>> committing_producers(const Outline& file);

class CommittedBatches {
 public:
  // The first pass takes each batch in order, with the number of its events, and then the end.
  void add(Bytes batch, const record::BatchHeader& header, std::int64_t events);
  void finish(const std::set<ProducerId>& committing);

  // These are valid afterwards. An undecided transaction counts as aborted.
  bool shows(const record::BatchHeader& header) const;
  std::int64_t events() const { return events_; }
  std::int64_t aborted_events() const { return aborted_events_; }

 private:
  struct Open {
    Offset first;
    std::int64_t events = 0;
  };
  void decide(ProducerId producer, const Open& transaction, Offset end, bool commits);

  std::map<ProducerId, Open> open_;
  std::map<std::pair<ProducerId, Offset>, Offset> aborted_;  // the first offset of each transaction, by its end
  std::int64_t events_ = 0, aborted_events_ = 0;
};

}  // namespace edgelog::restore
