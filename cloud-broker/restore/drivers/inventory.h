#pragma once
// What a stopped broker's log holds, so that a restore can say what went back.
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/partition/store.h"

namespace edgelog::restore {

struct Inventory {
  struct Range {
    Offset start, end;
  };
  // By topic and index. Nothing: this broker has no whole copy.
  std::map<std::pair<std::string, PartitionIndex>, std::optional<Range>> partitions;
  // Each user's passwords and rights, as the metadata encodes them.
  std::map<std::string, std::map<Buffer, Buffer>> users;
  std::map<Buffer, WallMillis> set_at;  // of each of those records
  broker::Controller controller{{}};
  ProducerId next_producer_id{0};
  LeaderEpoch epoch{0};  // above all that it has used
};

Result<Inventory> take_inventory(broker::Store& store);

}  // namespace edgelog::restore
