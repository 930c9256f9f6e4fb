#include "ops/devices/key_owners.h"

#include "common/base/hash.h"
#include "ops/devices/whole_device.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

// Of a device that owns the keys below it, and of a key that only stands for itself.
std::uint64_t hash_of_owner(std::string_view name) { return fnv1a(name) | 1U; }
std::uint64_t hash_of_lone(std::string_view key) { return fnv1a(key) & ~std::uint64_t{1}; }

bool insert_hash(std::vector<std::uint64_t>& hashes, std::uint64_t hash) {
  const auto at = std::ranges::lower_bound(hashes, hash);
  if ((at != hashes.end() && *at == hash) || hashes.size() >= 2 * Registry::site_devices_max) return false;
  hashes.insert(at, hash);
  return true;
}

}  // namespace

std::string KeyOwners::read(json::Reader& reader, const EventView& record) {
  const std::string_view key = record.key();
  if (key.starts_with('/') || key.find('/') == key.rfind('/') || !record.record.value) return "";
  const Object told = Object::parse(reader, record.value());
  const std::string site = told.text("site");
  if (!key.starts_with(site + '/') || (by_site_.size() >= Watched::sites_max && !by_site_.contains(site))) return "";
  const std::int64_t name_bytes = std::min(told.count("name_bytes"), std::ssize(key));
  // Version 0.10 did not tell channels from devices. The key's next event does.
  const auto is_of_channel = [key](const json::Object& one) { return is_named_like_channel(key, one.text("topic")); };
  if (name_bytes <= 0 && std::ranges::any_of(told.objects("latest"), is_of_channel)) return "";
  const std::string_view device =
      name_bytes > 0 ? key.substr(0, site.size() + 1 + static_cast<std::size_t>(name_bytes)) : key;
  const bool is_new = insert_hash(by_site_[site], name_bytes > 0 ? hash_of_owner(device) : hash_of_lone(key));
  return is_new ? std::string(device) : "";
}

std::optional<std::string_view> KeyOwners::device_of(std::string_view site, std::string_view key) const {
  const auto found = by_site_.find(site);
  if (found == by_site_.end()) return std::nullopt;
  for (std::size_t end = key.size(); end != std::string_view::npos && end > site.size(); end = key.rfind('/', end - 1))
    if (std::ranges::binary_search(found->second, hash_of_owner(key.substr(0, end)))) return key.substr(0, end);
  return std::ranges::binary_search(found->second, hash_of_lone(key)) ? std::optional(key) : std::nullopt;
}

std::string_view KeyOwners::device_of(std::string_view site, std::string_view key, std::string_view topic,
                                      std::span<const json::Field> fields) const {
  if (const auto listed = device_of(site, key)) return *listed;
  const std::size_t bytes = device_name_bytes(key.substr(std::min(key.size(), site.size() + 1)), topic, fields);
  return bytes == 0 ? key : key.substr(0, site.size() + 1 + bytes);
}

}  // namespace edgelog::ops
