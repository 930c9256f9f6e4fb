#include "cli/backup/stored_table.h"

namespace edgelog::backup {

Status StoredTable::replay(const broker::InternalLog::Take& take) const {
  const broker::Topic* const known = controller.find(topic);
  if (known == nullptr) return Ok{};
  broker::Partition* const partition = store.find({known->id, PartitionIndex{0}});
  if (partition == nullptr || !partition->damage().empty())
    return Error{Code::corrupt, "it has no whole copy of " + topic};
  return broker::InternalLog().replay(*partition, take);
}

Status StoredTable::append(std::string_view key, std::optional<std::string_view> value, WallMillis at) const {
  const broker::Topic* const known = controller.find(topic);
  if (known == nullptr) return Ok{};
  const auto copy = [](std::string_view text) { return Buffer(as_bytes(text).begin(), as_bytes(text).end()); };
  const broker::LogRecord record{copy(key), value ? std::optional(copy(*value)) : std::nullopt};
  if (broker::InternalLog().append(*store.find({known->id, PartitionIndex{0}}), {&record, 1}, at).error == 0)
    return Ok{};
  return Error{Code::io, "cannot add the records from after the backup to " + topic};
}

}  // namespace edgelog::backup
