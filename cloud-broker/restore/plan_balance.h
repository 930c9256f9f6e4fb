#pragma once
// Compares a plan with the log that it replaces, and with the log that it has produced. Pure.
#include <functional>
#include <map>
#include <optional>

#include "cloud-broker/restore/balance.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::restore {

// What one broker's data directory holds.
struct Holdings {
  struct Partition {
    Offset start, end;
    std::vector<broker::disklog::EpochStart> epochs = {};
  };
  broker::Controller controller{{}};
  std::map<broker::TierKey, Partition> partitions = {};  // A damaged one is absent, and so is one of other brokers.
  // The timestamp of the record at an offset, or -1.
  std::function<std::int64_t(const broker::TierKey&, Offset)> time_at = {};
};

struct Present {
  const Holdings* log = nullptr;
  bool unreadable = false;  // There is a log, but `log` is null.
};

// One balance for each partition of the plan or of the present log. `file` is null if the plan has none.
std::vector<Balance> balance_of(const Plan& plan, const Outline* file, Present present);
// For a broker that gives up its log in order to copy another one's.
std::vector<Balance> balance_of_joining(const Holdings& present);

// The ranges within a partition's restored offsets whose objects are missing or damaged.
Losses holes_in(const PartitionPlan& partition);

// Says in sentences what `result` lacks of `promised`. `performed` is that plan as the work has left it.
std::vector<std::string> broken_promises(const Plan& promised, const Plan& performed, const Holdings& result);

// Sums the entries of each topic's partitions.
std::vector<Events> by_topic(const std::vector<Events>& all);

}  // namespace edgelog::restore
