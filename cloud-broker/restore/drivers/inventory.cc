#include "cloud-broker/restore/drivers/inventory.h"

#include "cloud-broker/access/records.h"
#include "cloud-broker/server/internal_log.h"

namespace edgelog::restore {
namespace {

void note_access(Inventory& inventory, const broker::ReplayedRecord& stored) {
  const auto record = broker::access::decode(stored.key, stored.value);
  if (!record || std::holds_alternative<broker::access::QuotaRecord>(*record) ||
      std::holds_alternative<broker::access::ErasureRecord>(*record))
    return;
  const auto* const password = std::get_if<broker::access::CredentialRecord>(&*record);
  std::string user = password ? password->user : std::get<broker::access::AclRecord>(*record).acl.principal;
  if (!password && user.starts_with("User:")) user.erase(0, std::string_view("User:").size());
  auto& records = inventory.users[user];
  const Buffer key(stored.key.begin(), stored.key.end());
  if (stored.value)
    records[key].assign(stored.value->begin(), stored.value->end());
  else
    records.erase(key);
  if (records.empty()) inventory.users.erase(user);
}

}  // namespace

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
