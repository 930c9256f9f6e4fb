#include "cloud-broker/restore/drivers/inventory.h"

#include "cloud-broker/access/records.h"
#include "cloud-broker/restore/drivers/users.h"
#include "cloud-broker/server/internal_log.h"

namespace edgelog::restore {
namespace {

void note_access(Inventory& inventory, const broker::ReplayedRecord& stored) {
  const auto user = user_of_record(stored.key, stored.value);
  if (!user) return;
  auto& records = inventory.users[*user];
  const Buffer key(stored.key.begin(), stored.key.end());
  inventory.set_at[key] = stored.at;
  if (stored.value)
    records[key].assign(stored.value->begin(), stored.value->end());
  else
    records.erase(key);
  if (records.empty()) inventory.users.erase(*user);
}

}  // namespace

std::optional<std::string> user_of_record(Bytes key, std::optional<Bytes> value) {
  constexpr std::string_view prefix = "User:";
  const auto record = broker::access::decode(key, value);
  if (!record) return std::nullopt;
  if (const auto* const password = std::get_if<broker::access::CredentialRecord>(&*record)) return password->user;
  const auto* const right = std::get_if<broker::access::AclRecord>(&*record);
  if (right == nullptr) return std::nullopt;
  return right->acl.principal.substr(right->acl.principal.starts_with(prefix) ? prefix.size() : 0);
}

Result<Inventory> take_inventory(broker::Store& store) {
  broker::Partition* const metadata = store.find({broker::metadata_topic_id, PartitionIndex{0}});
  if (metadata == nullptr) return Error{Code::corrupt, "the list of topics is missing"};
  Inventory inventory;
  inventory.epoch = store.identity().epoch;
  metadata->commit(metadata->end());
  TRY(broker::InternalLog().replay(*metadata, [&inventory](const broker::ReplayedRecord& stored) -> Status {
    const auto record = broker::decode_metadata(stored.key, stored.value);
    if (!record) return Error{Code::unsupported, "newer brokers wrote this log; restore it with their version"};
    inventory.controller.replay(*record);
    if (const auto* const ids = std::get_if<broker::ProducerIdsRecord>(&*record))
      inventory.next_producer_id = ids->next;
    if (broker::access::is_record(stored.key)) note_access(inventory, stored);
    return Ok{};
  }));
  for (const broker::Partition* const partition : store.all())
    inventory.epoch = std::max(inventory.epoch, partition->term());
  for (const auto& [name, topic] : inventory.controller.topics()) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      const broker::Partition* const partition = store.find({topic.id, PartitionIndex{index}});
      auto& range = inventory.partitions[{name, PartitionIndex{index}}];
      if (partition != nullptr && partition->damage().empty()) range = {partition->log_start(), partition->end()};
    }
  }
  return inventory;
}

}  // namespace edgelog::restore
