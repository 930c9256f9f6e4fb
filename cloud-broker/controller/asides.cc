#include "cloud-broker/controller/asides.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "common/base/hash.h"
#include "common/text/strings.h"
#include "common/wire/codec.h"

namespace edgelog::broker {
namespace {

constexpr std::byte aside_format{1};
constexpr std::array aside_key_prefix{aside_format, std::byte{10}, std::byte{1}};

struct StoredAside {
  struct Setting {
    std::string name, value;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.value);
    }
  };
  Aside aside;
  std::vector<Setting> config;
  static void describe(auto& v, auto& m) {
    v.field(m.aside.topic);
    v.field(m.aside.name);
    v.field(m.aside.partitions);
    v.field(m.config);
    v.field(m.aside.cause);
    v.field(m.aside.at);
    v.field(m.aside.purged);
    v.field(m.aside.parts);
  }
};

std::string id_text(const Uuid& id) {
  std::string digits;
  for (const std::byte each : id) digits += fmt::format("{:02x}", std::to_integer<unsigned>(each));
  return digits;
}

// After another cause, readers may have read other events at these offsets.
std::string ends_text(const Aside& aside) {
  constexpr std::size_t text_bytes_max = 24'000;  // A setting is stored with a length of 15 bits.
  if (aside.cause != Aside::Cause::deleted) return {};
  std::map<std::int32_t, Offset> ends;
  for (const Aside::Part& part : aside.parts) ends[part.index.value()] = part.tier.end;
  std::string listed;
  for (std::int32_t index = 0; index < aside.partitions; ++index)
    listed += fmt::format(":{}", ends.contains(index) ? ends.at(index).value() : 0);
  return listed.size() <= text_bytes_max ? listed : std::string();
}

}  // namespace

std::int64_t Aside::events() const {
  std::int64_t sum = 0;
  for (const Part& part : parts) sum += std::max<std::int64_t>(0, part.tier.end - part.tier.start);
  return sum;
}

std::int64_t Aside::since_ms() const {
  std::int64_t oldest = -1;
  for (const Part& part : parts)
    if (!part.tier.empty() && (oldest < 0 || part.tier.oldest.append_ms < oldest)) oldest = part.tier.oldest.append_ms;
  return oldest;
}

std::string aside_id(std::string_view source) {
  const std::uint64_t hash = fnv1a(source);
  return fmt::format("{:012x}", (hash ^ (hash >> 48)) & 0xffff'ffff'ffff);
}

Buffer aside_key(std::string_view id) {
  Buffer key(aside_key_prefix.begin(), aside_key_prefix.end());
  append(key, as_bytes(id));
  return key;
}

Buffer encode_aside(const Aside& aside) {
  StoredAside stored{aside, {}};
  for (const auto& [name, value] : aside.config) stored.config.push_back({name, value});
  Buffer value{aside_format};
  wire::Encoder encoder(value, 0, false);
  StoredAside::describe(encoder, stored);
  return value;
}

bool is_aside_key(Bytes key) {
  return key.size() > aside_key_prefix.size() &&
         std::ranges::equal(key.first(aside_key_prefix.size()), aside_key_prefix);
}

std::optional<AsideRecord> decode_aside(Bytes key, std::optional<Bytes> value) {
  AsideRecord record{std::string(as_text(key.subspan(aside_key_prefix.size()))), std::nullopt};
  if (!value) return record;
  if (value->empty() || (*value)[0] != aside_format) return std::nullopt;
  StoredAside stored;
  wire::Decoder decoder(value->subspan(1), 0, false);
  StoredAside::describe(decoder, stored);
  if (!decoder.ok() || decoder.left() > 0 || stored.aside.cause > Aside::Cause::take_over) return std::nullopt;
  for (auto& setting : stored.config) stored.aside.config[std::move(setting.name)] = std::move(setting.value);
  record.value = std::move(stored.aside);
  return record;
}

std::vector<Uuid> previous_ids(const TopicConfig& config) {
  std::vector<Uuid> ids;
  const auto found = config.find(previous_ids_config);
  for (std::string_view rest = found != config.end() ? found->second : std::string_view(); !rest.empty();) {
    const std::string_view digits = text::take_until(rest, ',');
    Uuid& id = ids.emplace_back();
    for (std::size_t at = 0; at < id.size() && 2 * at + 2 <= digits.size(); ++at) {
      unsigned value = 0;
      std::from_chars(digits.data() + 2 * at, digits.data() + 2 * at + 2, value, 16);
      id[at] = static_cast<std::byte>(value);
    }
  }
  return ids;
}

std::optional<Offset> undeleted_end(const TopicConfig& config, const Uuid& id, PartitionIndex partition) {
  const std::vector<Uuid> ids = previous_ids(config);
  if (ids.empty() || ids.back() != id) return std::nullopt;
  std::string_view rest = config.at(previous_ids_config);
  rest.remove_prefix(rest.rfind(',') + 1);
  for (std::int32_t skipped = 0; skipped <= partition.value() && !rest.empty(); ++skipped) text::take_until(rest, ':');
  std::int64_t end = 0;
  if (std::from_chars(rest.data(), rest.data() + rest.size(), end).ec != std::errc{}) return std::nullopt;
  return Offset{end};
}

TopicConfig undeleted_config(const Aside& aside) {
  TopicConfig config = aside.config;
  std::string ids;
  for (const Uuid& id : previous_ids(aside.config)) ids += id_text(id) + ',';
  config[previous_ids_config] = ids + id_text(aside.topic) + ends_text(aside);
  config.erase("remote.log.delete.on.disable");
  if (aside.parts.empty() || aside.parts.front().tier.whole) return config;
  config["remote.storage.enable"] = "true";
  config.erase("cleanup.policy");
  return config;
}

}  // namespace edgelog::broker
