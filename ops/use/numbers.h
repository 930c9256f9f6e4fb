#pragma once
// The numbers that meters have sent, from the lake and the log. The cluster's rights apply.
#include "common/meter/bars.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops::use {

struct NumberSearch {
  std::string topic;
  std::vector<std::string> sites;
  std::vector<std::string> keys;  // of those sites, sorted; empty: all
  std::vector<std::string> fields;
  meter::Span period;
  meter::Span shown = period;  // Elsewhere, events that are lost for good do not count as missing.
};

// A part of the period that could not be read.
struct Unread {
  std::string sentence;           // empty if there is none
  bool makes_incomplete = false;  // as for a MissingPeriod
  bool has_only_expired = false;  // Retention has deleted it, as it was meant to.
};

using TakeNumber = std::function<void(std::string_view key, std::string_view field, meter::Reading reading)>;

// In no order. If a part of the period cannot be read, `missing` names it.
Status read_numbers(Cluster& cluster, const NumberSearch& search, const TakeNumber& take, Unread& missing);

}  // namespace edgelog::ops::use
