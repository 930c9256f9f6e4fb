// Finds a table's versions in its bucket.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "connect/lake/iceberg/metadata.h"

namespace edgelog::lake {

std::string location_of(const bucket::Bucket& bucket, const std::string& prefix) {
  return fmt::format("{}{}/{}", bucket.url().starts_with('/') ? "file://" : "", bucket.url(), prefix);
}

std::string relative_name(std::string_view address) {
  const std::string_view folder = address.ends_with(".parquet") ? "/data/" : "/metadata/";
  return std::string(address.substr(address.rfind(folder) + 1));
}

std::string version_key(const std::string& prefix, std::int64_t version) {
  return fmt::format("{}/metadata/v{}.metadata.json", prefix, version);
}

Result<std::vector<std::int64_t>> list_versions(bucket::Bucket& bucket, const std::string& prefix,
                                                const bucket::Limits& limits) {
  const std::string start = prefix + "/metadata/v";
  const auto objects = bucket::list_all(bucket, start, limits);
  if (!objects) return objects.error();
  std::vector<std::int64_t> versions;
  for (const bucket::Info& object : *objects) {
    const auto version = text::number_in<std::int64_t>(std::string_view(object.key).substr(start.size()));
    if (version > 0 && object.key == version_key(prefix, version)) versions.push_back(version);
  }
  std::ranges::sort(versions);
  return versions;
}

Result<std::optional<Version>> load_newest(bucket::Bucket& bucket, const std::string& prefix,
                                           const bucket::Limits& limits) {
  const auto before = list_versions(bucket, prefix, limits);
  if (!before) return before.error();
  if (before->empty()) return std::optional<Version>();
  const std::string key = version_key(prefix, before->back());
  auto object = bucket.get(key, {}, limits);
  if (!object && !object.failed_with(bucket::Kind::missing)) return object.error();
  // A version that has expired meanwhile may have been written again by a writer that was paused.
  const auto after = list_versions(bucket, prefix, limits);
  if (!after) return after.error();
  if (!object || after->empty() || after->back() >= before->back() + versions_kept)
    return Error{Code::exists, fmt::format("{}/{} changed while it was read", bucket.url(), prefix)};
  auto metadata = decode_metadata(object->bytes, before->back());
  if (!metadata) return Error{Code::corrupt, fmt::format("{}/{}: {}", bucket.url(), key, metadata.error().what)};
  return std::optional(Version{key, std::move(object->bytes), std::move(*metadata)});
}

}  // namespace edgelog::lake
