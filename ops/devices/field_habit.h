#pragma once
// Notices that a device goes on sending without a field that a rule watches, as it does once an update has renamed the
// field. Many devices send their fields in turn, or only when they change, and may then pause one for months. So only
// those events count whose set of fields has never come between two that had the field.
#include <span>

#include "common/json/reader.h"
#include "ops/model/log.h"

namespace edgelog::ops {

struct FieldHabit {
  // The field is missing after `absences` such events, if it has come `presences` times before.
  struct Counts {
    std::int64_t presences, absences;
  };
  static constexpr Counts of_limits{10, 20}, of_flags{20, 100};

  // Both take an event of the field's key and topic, and return whether the stored members have changed.
  bool note_presence(Counts needed);
  bool note_absence(Counts needed, std::span<const json::Field> fields);

  std::int64_t presences = unknown;  // It stops at the needed number.
  std::int64_t familiar = unknown;   // one bit for each set of fields that has come in turn with this field
  bool missing = false;

  // Since the last presence. These are not stored, so a restart begins the count again.
  std::int64_t absences = 0, unfamiliar = 0;
};

}  // namespace edgelog::ops
