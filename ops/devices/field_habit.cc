#include "ops/devices/field_habit.h"

#include <algorithm>
#include <utility>

#include "common/base/hash.h"

namespace edgelog::ops {

// What a device has sent during a fault does not become familiar, or the same fault would pass the next time.
bool FieldHabit::note_presence(Counts needed) {
  const bool was_missing = std::exchange(missing, false);
  const bool has_learnt = presences == needed.presences - 1 || unfamiliar != 0;
  if (unfamiliar != 0 && !was_missing) familiar = std::max<std::int64_t>(0, familiar) | unfamiliar;
  presences = was_missing ? 1 : std::clamp<std::int64_t>(presences + 1, 1, needed.presences);
  absences = unfamiliar = 0;
  return was_missing || has_learnt;
}

bool FieldHabit::note_absence(Counts needed, std::span<const json::Field> fields) {
  constexpr std::uint64_t bits = 47;  // A stored number has no more.
  std::uint64_t hash = 0;
  for (const json::Field& field : fields) hash += fnv1a(field.name);  // in any order
  const std::int64_t bit = std::int64_t{1} << (hash % bits);
  if (missing || (familiar >= 0 && (familiar & bit) != 0)) return false;
  unfamiliar |= bit;
  missing = ++absences >= needed.absences && presences >= needed.presences;
  return missing;
}

}  // namespace edgelog::ops
