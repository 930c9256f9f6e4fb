#include "cli/backup/present_log.h"

#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/io/posix_disk.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::backup {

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
  auto inventory = restore::take_inventory(**store);
  return inventory ? std::optional(std::move(*inventory)) : std::nullopt;
}

}  // namespace edgelog::backup
