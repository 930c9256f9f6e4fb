#include "cloud-broker/tier/snapshot.h"

namespace edgelog::broker::tier {

Status Snapshot::add(Bytes key, std::optional<Bytes> value) {
  const auto newer = [] { return Error{Code::unsupported, "newer brokers wrote this metadata; use their version"}; };
  if (is_generation(key)) {
    const auto decoded = decode_generation(value.value_or(Bytes{}));
    if (!decoded) return newer();
    generation = *decoded;
    return Ok{};
  }
  const auto record = decode_metadata(key, value);
  if (!record) return newer();
  controller.replay(*record);
  Buffer owned_key(key.begin(), key.end());
  if (value)
    records[std::move(owned_key)].assign(value->begin(), value->end());
  else
    records.erase(owned_key);
  return Ok{};
}

Result<Snapshot> snapshot_of(const Backup& backup) {
  Snapshot snapshot;
  snapshot.generation = backup.generation;
  for (const Backup::Record& record : backup.records) TRY(snapshot.add(record.key, Bytes(record.value)));
  return snapshot;
}

}  // namespace edgelog::broker::tier
