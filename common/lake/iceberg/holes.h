#pragma once
// The periods whose events the log's retention deleted before a table had read them. Eras keeps each as lost rows of no
// partition, so it is committed with the positions that skip it, and belongs to one topic. Pure.
#include "common/lake/iceberg/eras.h"

namespace edgelog::lake {

// The arrival times of the records before and after the skipped offsets.
struct Hole {
  static constexpr std::int64_t unknown_start = -1, no_partition = -1;
  std::int64_t from_ms = unknown_start, to_ms = 0;
};

inline bool stands_for_hole(const LostRows& lost) { return lost.partition == Hole::no_partition; }

inline void note_hole(Eras& eras, Hole hole, std::int64_t newest_file_ms) {
  eras.note_restore({Hole::no_partition, hole.from_ms, hole.to_ms}, newest_file_ms);
}

inline std::vector<Hole> holes_of(const Eras& eras, const Uuid& topic_id) {
  std::vector<Hole> holes;
  for (const LostRows& lost : eras.lost_rows(topic_id))
    if (stands_for_hole(lost)) holes.push_back({lost.from, lost.to});
  return holes;
}

// Eras::lost_rows() without the holes.
inline std::vector<LostRows> lost_by_restores(const Eras& eras, const Uuid& topic_id) {
  std::vector<LostRows> lost = eras.lost_rows(topic_id);
  std::erase_if(lost, stands_for_hole);
  return lost;
}

}  // namespace edgelog::lake
