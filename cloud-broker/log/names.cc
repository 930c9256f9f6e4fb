#include "cloud-broker/log/names.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::broker::disklog {

std::string hex(const Uuid& id) { return text::hex(as_text(id)); }

std::optional<Uuid> parse_hex(std::string_view text) {
  Uuid id{};
  const auto bytes = text::from_hex(text);
  if (!bytes || bytes->size() != id.size()) return std::nullopt;
  std::ranges::copy(as_bytes(*bytes), id.begin());
  return id;
}

std::string partition_name(const PartitionId& id) { return fmt::format("{}-{}", hex(id.topic), id.index.value()); }

std::optional<PartitionId> parse_partition_name(std::string_view name) {
  if (name.size() < 34 || name[32] != '-') return std::nullopt;
  const auto topic = parse_hex(name.substr(0, 32));
  const std::int32_t index = text::to_number<std::int32_t>(name.substr(33)).value_or(-1);
  if (!topic || index < 0) return std::nullopt;
  return PartitionId{*topic, PartitionIndex{index}};
}

std::string partition_path(const PartitionId& id) {
  return fmt::format("{}/{}", partitions_directory, partition_name(id));
}
std::string segment_name(Offset base, std::uint32_t version) {
  return fmt::format("{:020}.{}.log", base.value(), version);
}
std::string index_name(Offset base, std::uint32_t version) {
  return fmt::format("{:020}.{}.index", base.value(), version);
}
std::uint32_t version_in(std::string_view name) {
  constexpr std::size_t digits = 20;
  return name.size() > digits && name[digits] == '.' ? text::number_in<std::uint32_t>(name.substr(digits + 1)) : 0;
}
std::string snapshot_name(Offset end) { return fmt::format("{:020}.producers", end.value()); }
std::string journal_path(std::uint32_t slot) { return fmt::format("{}/{}.journal", journal_directory, slot); }

}  // namespace edgelog::broker::disklog
