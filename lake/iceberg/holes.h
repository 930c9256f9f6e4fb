#pragma once
// The periods in which a table lacks events for good. Eras keeps each as lost rows of no partition, so it is committed
// with the change that causes it, and belongs to one topic. Pure.
#include "lake/iceberg/eras.h"

namespace edgelog::lake {

struct Hole {
  // It is stored in the place of the partition.
  enum class Cause : std::int8_t {
    unread = -1,        // The log deleted the records. The bounds are the arrival times around them.
    repair = -2,        // A repair gave up the rows. The bounds are their event times.
    blind_repair = -3,  // A repair had no metadata, so it could not tell whether rows are lost.
    unrecorded = -4,    // Before union read, the table skipped records or started over, and noted only when.
    // These two are announced in the log instead, since their table is gone.
    lost_table = -5,
    lost_part_of_table = -6,  // Another table begins as early, so it may lack nothing.
  };
  static constexpr std::int64_t unknown_start = -1;

  Cause cause = Cause::unread;
  std::int64_t from_ms = unknown_start, to_ms = 0;
  std::int64_t stored_by_ms = 0;  // By the wall clock, when the table had stored the rows, or skipped the records.

  bool is_of_repair() const { return cause == Cause::repair || cause == Cause::blind_repair; }
  bool is_certain() const { return cause == Cause::unread || cause == Cause::repair || cause == Cause::lost_table; }
};

inline bool stands_for_hole(const LostRows& lost) { return lost.partition < 0; }

// `stored_ms` is the table's age at which it read the hole's topic.
inline void note_hole(Eras& eras, const Hole& hole, std::int64_t stored_ms = INT64_MAX) {
  eras.note_loss({.partition = static_cast<std::int64_t>(hole.cause),
                  .from = hole.from_ms,
                  .to = hole.to_ms,
                  .noticed_ms = hole.stored_by_ms,
                  .stored_before_ms = eras.start_ms(stored_ms)});
}

inline std::vector<Hole> holes_among(const std::vector<LostRows>& all) {
  std::vector<Hole> holes;
  for (const LostRows& lost : all)
    if (stands_for_hole(lost))
      holes.push_back({static_cast<Hole::Cause>(lost.partition), lost.from, lost.to, lost.noticed_ms});
  return holes;
}

// Eras::lost_rows() without the holes.
inline std::vector<LostRows> lost_by_restores(const Eras& eras, const Uuid& topic_id) {
  std::vector<LostRows> lost = eras.lost_rows(topic_id);
  std::erase_if(lost, stands_for_hole);
  return lost;
}

}  // namespace edgelog::lake
