#include "cloud-broker/tier/keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cloud-broker/log/names.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::broker::tier {

namespace {
constexpr std::array<std::string_view, 4> key_endings{"batches", "manifest", "page", "producers"};
constexpr std::string_view spare_ending = ".spare";
}  // namespace

std::string data_prefix(std::string_view generation) { return fmt::format("{}/data/", generation); }

std::string folder_name(std::string_view generation, const TierKey& partition, Offset birth) {
  return fmt::format("{}{}-{}-{}/", data_prefix(generation), disklog::hex(partition.first), partition.second.value(),
                     birth.value());
}

std::string next_key(const Tier& latest, std::uint64_t random, KeyKind kind) {
  return fmt::format("{}{:012}-{:016x}.{}", latest.folder, latest.version + 1, random,
                     key_endings.at(static_cast<std::size_t>(kind)));
}

std::string spare_key(std::string_view key) { return fmt::format("{}{}", key, spare_ending); }

std::optional<ParsedKey> parse_key(std::string_view key) {
  if (key.ends_with(spare_ending)) key.remove_suffix(spare_ending.size());
  std::string_view rest = key;
  const std::string_view generation = text::take_until(rest, '/');
  if (text::take_until(rest, '/') != "data") return std::nullopt;
  const auto topic = disklog::parse_hex(text::take_until(rest, '-'));
  const auto index = text::to_number<std::int32_t>(text::take_until(rest, '-'));
  const auto birth = text::to_number<std::int64_t>(text::take_until(rest, '/'));
  const std::string_view folder = key.substr(0, key.size() - rest.size());
  const auto version = text::to_number<std::int64_t>(text::take_until(rest, '-'));
  const bool has_random = text::take_until(rest, '.').size() == 2 * sizeof(std::uint64_t);
  if (!topic || !index || !birth || !version || !has_random || std::ranges::count(key_endings, rest) == 0)
    return std::nullopt;
  return ParsedKey{
      std::string(generation), std::string(folder), {*topic, PartitionIndex{*index}}, Offset{*birth}, *version};
}

}  // namespace edgelog::broker::tier
