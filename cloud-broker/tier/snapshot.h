#pragma once
// A cluster's metadata at one moment: the latest record of each key, and what they mean. Pure.
#include <map>
#include <optional>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/tier/backup.h"

namespace edgelog::broker::tier {

struct Snapshot {
  std::map<Buffer, Buffer> records;  // all but the generation's
  Controller controller{{}};
  Generation generation;

  // Code::unsupported: a newer version wrote the record.
  Status add(Bytes key, std::optional<Bytes> value);
  // Whether the history of that earlier generation has been set aside, so that it may be swept (T7).
  bool has_inherited(std::string_view earlier) const { return records.contains(inherited_record(earlier).key); }
};

Result<Snapshot> snapshot_of(const Backup& backup);

}  // namespace edgelog::broker::tier
