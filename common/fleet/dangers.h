#pragma once
// Which of the alarms that a field names are dangers. ops/model/alert_kinds.cc checks that its classes agree.
#include "common/fleet/alarm_kinds.h"

namespace edgelog {

constexpr bool is_danger(const AlarmKind& kind) { return kind.field != "tamper"; }

}  // namespace edgelog
