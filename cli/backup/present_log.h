#pragma once
// The log in a data directory: the one that a restore is about to replace, or the one that it has built.
#include <memory>
#include <optional>

#include "cli/backup/shadow_disk.h"
#include "cloud-broker/restore/drivers/inventory.h"
#include "cloud-broker/restore/plan_balance.h"

namespace edgelog::backup {

using restore::Inventory;

// These give nothing if the directory holds no log.
std::optional<NodeId> node_of_log(const Path& directory);
std::string cluster_of_log(const Path& directory);

class PresentLog {
 public:
  // It changes nothing, and a broker may be running on the directory. Code::not_found: there is no log.
  static Result<std::unique_ptr<PresentLog>> open(const Path& directory);
  explicit PresentLog(const Path& directory) : disk_(directory) {}

  const Inventory& inventory() const { return inventory_; }
  broker::Store& store() { return *store_; }
  const restore::Holdings& holdings() const { return holdings_; }
  // The id of the cluster whose log this is. It is empty for a broker that has not joined one yet.
  std::string cluster_id() const;
  bool has_other_brokers() const;
  // Otherwise the inventory may lack users and topics.
  bool has_whole_metadata() const;

 private:
  Status read(NodeId node);
  std::span<const broker::disklog::EpochStart> metadata_epochs() const;
  std::int64_t time_at(const broker::TierKey& key, Offset offset);

  ShadowDisk disk_;
  std::unique_ptr<broker::Store> store_;
  Inventory inventory_;
  restore::Holdings holdings_;
};

}  // namespace edgelog::backup
