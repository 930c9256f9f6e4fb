#include "cloud-broker/controller/asides.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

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
  std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char each : source) hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001b3;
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

TopicConfig undeleted_config(const Aside& aside) {
  TopicConfig config = aside.config;
  std::string& ids = config[previous_ids_config];
  if (!ids.empty()) ids += ',';
  for (const std::byte each : aside.topic) ids += fmt::format("{:02x}", std::to_integer<unsigned>(each));
  config.erase("remote.log.delete.on.disable");
  if (aside.parts.empty() || aside.parts.front().tier.whole) return config;
  config["remote.storage.enable"] = "true";
  config.erase("cleanup.policy");
  return config;
}

}  // namespace edgelog::broker
