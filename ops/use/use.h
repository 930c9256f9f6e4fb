#pragma once
// What meters have used. Any number of them, of any sites, share the passes over their topic.
#include "ops/model/meter_marks.h"
#include "ops/use/numbers.h"

namespace edgelog::ops::use {

struct MeterUse {
  std::string site;
  Meter meter;
  meter::Replacements replaced = {};
  Membership membership = {};
  std::optional<meter::Span> lifetime = {};  // what its readings have measured; only sought in a total of several
  meter::Service service = {};
  std::vector<meter::Service> returns = {};  // It counts again, since the meters that took over have ended.
  bool is_listed = true;                     // An import or the list of devices has it.
  std::vector<meter::Span> spans = {};       // They ascend, and there is at least one.
  std::vector<meter::Bar> bars = {};         // the answer: one for each span
};

// Fills in the bars, in bounded memory. `missing` is as for read_numbers().
Status read_use(Cluster& cluster, std::span<MeterUse> meters, Unread& missing);

// Checks a new replacement of this meter: see meter::place_replacement(). Code::io: some readings cannot be read now.
Result<meter::Replacement> place_replacement(Cluster& cluster, MeterUse meter, const meter::Replacement& told);

// The meters of an import that has not recorded them, by the readings of its last days.
Result<std::vector<Meter>> find_meters(Cluster& cluster, const ImportSummary& import);

}  // namespace edgelog::ops::use
