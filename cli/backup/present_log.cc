#include "cli/backup/present_log.h"

#include <algorithm>

#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/record/batch.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::backup {
namespace {

std::string meta_value(const Path& directory, std::string_view key) {
  const auto meta = io::read_file(directory / broker::disklog::meta_file);
  for (const std::string& line : text::split(meta ? *meta : "", '\n'))
    if (line.starts_with(key)) return line.substr(key.size());
  return "";
}

}  // namespace

std::optional<NodeId> node_of_log(const Path& directory) {
  const std::string node = meta_value(directory, "node=");
  return node.empty() ? std::nullopt : std::optional(NodeId{text::number_in<std::int32_t>(node, 1)});
}

std::string cluster_of_log(const Path& directory) { return meta_value(directory, "cluster="); }

// A running broker may delete or replace a file between two of our reads, which looks like damage.
Result<std::unique_ptr<PresentLog>> PresentLog::open(const Path& directory) {
  constexpr int attempts_max = 3;
  const auto meta = io::read_file(directory / broker::disklog::meta_file);
  if (!meta) return meta.error();
  const auto is_damaged = [](const broker::Partition* partition) { return !partition->damage().empty(); };
  for (int attempt = 1;; ++attempt) {
    auto log = std::make_unique<PresentLog>(directory);
    const Status read = log->read(node_of_log(directory).value_or(NodeId{1}));
    if (read && (attempt == attempts_max || std::ranges::none_of(log->store_->all(), is_damaged))) return log;
    if (attempt == attempts_max) return Error{Code::io, read.error().what};
  }
}

Status PresentLog::read(NodeId node) {
  broker::StoreConfig config;
  config.node = node;
  config.replicated = config.inspect = true;
  auto store = TAKE(broker::Store::open(disk_, config, {}, io::boottime_now()));
  store_ = std::move(store);
  auto inventory = TAKE(restore::take_inventory(*store_));
  inventory_ = std::move(inventory);
  holdings_.controller = inventory_.controller;
  for (const broker::Partition* const partition : store_->all()) {
    const broker::PartitionId& id = partition->id();
    if (!partition->damage().empty() || holdings_.controller.find(id.topic) == nullptr) continue;
    holdings_.partitions[{id.topic, id.index}] = {
        partition->log_start(), partition->end(), {partition->epochs().begin(), partition->epochs().end()}};
  }
  holdings_.time_at = [this](const broker::TierKey& key, Offset offset) { return time_at(key, offset); };
  return Ok{};
}

std::int64_t PresentLog::time_at(const broker::TierKey& key, Offset offset) {
  broker::Partition& partition = *store_->find({key.first, key.second});
  const auto batch = record::parse_header(partition.read(offset, 1, true, partition.end()).batches);
  if (!batch) return -1;
  const bool has_own_base = !batch->has(record::attribute::log_append_time | record::attribute::delete_horizon);
  return has_own_base ? batch->base_timestamp : batch->max_timestamp;
}

std::span<const broker::disklog::EpochStart> PresentLog::metadata_epochs() const {
  return store_->find({broker::metadata_topic_id, PartitionIndex{0}})->epochs();
}

std::string PresentLog::cluster_id() const { return metadata_epochs().empty() ? "" : store_->identity().cluster_id; }

bool PresentLog::has_whole_metadata() const {
  return store_->find({broker::metadata_topic_id, PartitionIndex{0}})->damage().empty();
}

bool PresentLog::has_other_brokers() const {
  return !metadata_epochs().empty() && metadata_epochs().back().voters.size() > 1;
}

}  // namespace edgelog::backup
