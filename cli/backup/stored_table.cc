#include "cli/backup/stored_table.h"

#include <utility>

namespace edgelog::backup {

Status StoredTable::replay(const broker::InternalLog::Take& take) const {
  const broker::Topic* const known = controller.find(topic);
  if (known == nullptr) return Ok{};
  broker::Partition* const partition = store.find({known->id, PartitionIndex{0}});
  if (partition == nullptr || !partition->damage().empty())
    return Error{Code::corrupt, "it has no whole copy of " + topic};
  return broker::InternalLog().replay(*partition, take);
}

Result<TableRows> StoredTable::rows(std::string_view prefix) const {
  using Changes = std::map<std::string, std::optional<std::string>>;
  std::map<ProducerId, Changes> uncommitted;
  TableRows rows;
  const auto commit = [&rows](Changes& changes) {
    for (auto& [key, value] : std::exchange(changes, {})) {
      rows.erase(key);
      if (value) rows.emplace(key, std::move(*value));
    }
  };
  TRY(replay([&](const broker::ReplayedRecord& record) -> Status {
    Changes& changes = uncommitted[record.producer];
    if (record.marker && !record.marker->commit) changes.clear();
    if (const std::string key(as_text(record.key)); !record.marker && key.starts_with(prefix))
      changes[key] = record.value.transform([](Bytes value) { return std::string(as_text(value)); });
    if (record.marker || record.producer == no_producer) commit(changes);
    return Ok{};
  }));
  return rows;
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
