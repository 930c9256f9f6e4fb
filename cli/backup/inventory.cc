#include "cli/backup/inventory.h"

#include "cloud-broker/access/records.h"
#include "cloud-broker/server/internal_log.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/io/posix_disk.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::backup {
namespace {

void note_access(Inventory& inventory, const broker::ReplayedRecord& stored) {
  const auto record = broker::access::decode(stored.key, stored.value);
  if (!record || std::holds_alternative<broker::access::QuotaRecord>(*record)) return;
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

std::optional<NodeId> node_of_log(const Path& directory) {
  const auto meta = io::read_file(directory / broker::disklog::meta_file);
  if (!meta) return std::nullopt;
  constexpr std::string_view key = "node=";
  for (const std::string& line : text::split(*meta, '\n'))
    if (line.starts_with(key)) return NodeId{text::number_in<std::int32_t>(line.substr(key.size()), 1)};
  return std::nullopt;
}

std::optional<Inventory> inventory_of_log(const Path& directory) {
  const std::optional<NodeId> node = node_of_log(directory);
  if (!node) return std::nullopt;
  io::Loop loop;
  auto disk = io::PosixDisk::open(directory, [&loop](std::function<void()> work) { loop.post(std::move(work)); });
  if (!disk) return std::nullopt;
  broker::StoreConfig config;
  config.node = *node;
  config.replicated = config.inspect = true;
  auto store = broker::Store::open(**disk, config, {}, io::boottime_now());
  if (!store) return std::nullopt;
  auto inventory = take_inventory(**store);
  return inventory ? std::optional(std::move(*inventory)) : std::nullopt;
}

}  // namespace edgelog::backup
