#pragma once
// Chooses the copied events that make up one batch of a refill, as SealRefill describes it. It sees no payloads, so the
// simulator uses it too. Pure.
#include <string>
#include <vector>

#include "edge-agent/core/copy_ops.h"

namespace edgelog::agent {

struct CopiedEvent {
  ProducerId origin{no_producer};
  EventIndex index;
  WallMillis timestamp;
  std::int64_t bytes = 0;  // of its record
  NotePlace batch;         // in which the log first acknowledged it
};

class RefillChoice {
 public:
  enum class Selection : std::uint8_t { taken, left_out, batch_is_complete };

  RefillChoice(const SealRefill& op, std::vector<NotePlace> later_places);

  // Takes events in ascending order.
  Selection offer(const CopiedEvent& event);
  // The value of edgelog.refill for the event that was just taken.
  const std::string& header() const { return header_; }
  // Whether the records get SealRefill::stamp.
  bool is_stamped() const { return is_stamped_; }
  // Whether a later event is in the log, or may have been until retention removed it.
  bool is_late(EventIndex index) const { return index < op_.late_before; }
  // Without its size.
  const BatchRow& row() const { return row_; }

 private:
  bool continues_batch(const CopiedEvent& event) const;
  bool needs_stamp(const CopiedEvent& event) const;
  void take(const CopiedEvent& event);

  SealRefill op_;
  std::vector<NotePlace> later_places_;
  BatchRow row_;
  std::int64_t bytes_ = 0;
  std::string header_;
  bool is_stamped_ = false;
};

}  // namespace edgelog::agent
