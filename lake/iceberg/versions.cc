// Finds a table's versions in its bucket.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/iceberg/metadata.h"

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
  const auto objects = TAKE(bucket::list_all(bucket, start, limits));
  std::vector<std::int64_t> versions;
  for (const bucket::Info& object : objects) {
    const auto version = text::number_in<std::int64_t>(std::string_view(object.key).substr(start.size()));
    if (version > 0 && object.key == version_key(prefix, version)) versions.push_back(version);
  }
  std::ranges::sort(versions);
  return versions;
}

Result<std::vector<std::string>> list_tables(bucket::Bucket& bucket, const bucket::Limits& limits) {
  const std::string start = topic_prefix("");
  std::vector<std::string> names;
  for (std::string after;;) {
    const auto page = TAKE(bucket.list(start, after, limits));
    for (const bucket::Info& object : page.objects) {
      std::string_view rest = std::string_view(object.key).substr(start.size());
      const std::string_view name = text::take_until(rest, '/');
      const bool is_ours = rest.ends_with(".metadata.json") || rest.ends_with(".parquet");
      if (is_ours && (names.empty() || names.back() != name)) names.emplace_back(name);
    }
    if (page.next.empty()) return names;
    // The character 0 follows the slash, so this passes the other files of the last table.
    after = names.empty() ? page.next : std::max(page.next, topic_prefix(names.back()) + "0");
  }
}

Result<std::optional<Version>> load_newest(bucket::Bucket& bucket, const std::string& prefix,
                                           const bucket::Limits& limits) {
  const auto before = TAKE(list_versions(bucket, prefix, limits));
  if (before.empty()) return std::optional<Version>();
  const std::string key = version_key(prefix, before.back());
  auto object = bucket.get(key, {}, limits);
  if (!object && !object.failed_with(bucket::Kind::missing)) return object.error();
  // A version that has expired meanwhile may have been written again by a writer that was paused.
  const auto after = TAKE(list_versions(bucket, prefix, limits));
  if (!object || after.empty() || after.back() >= before.back() + versions_kept)
    return Error{Code::exists, fmt::format("{}/{} changed while it was read", bucket.url(), prefix)};
  auto metadata = decode_metadata(object->bytes, before.back());
  if (!metadata) return Error{Code::corrupt, fmt::format("{}/{}: {}", bucket.url(), key, metadata.error().what)};
  return std::optional(Version{key, std::move(object->bytes), std::move(*metadata)});
}

Status follow_hint(bucket::Bucket& bucket, const std::string& prefix, std::optional<Metadata>& known,
                   std::string& hint_state, const bucket::Limits& limits) {
  const auto hint = bucket.get(fmt::format("{}/{}", prefix, hint_name), {}, limits);
  if (!hint && !hint.failed_with(bucket::Kind::missing)) return hint.error();
  // A table that begins again can reach the same number, but not at the same time.
  const std::string state =
      hint ? fmt::format("{} {} {}", hint->bytes, hint->info.etag, hint->info.modified.value()) : "none";
  if (state == hint_state) return Ok{};
  const std::int64_t number = hint ? text::number_in<std::int64_t>(hint->bytes) : 0;
  known.reset();
  hint_state.clear();
  if (const auto object = number > 0 ? bucket.get(version_key(prefix, number), {}, limits) : hint; object && number > 0)
    if (auto metadata = decode_metadata(object->bytes, number)) known = std::move(*metadata);
  if (!known) {
    auto newest = TAKE(load_newest(bucket, prefix, limits));
    if (std::optional<Version>& version = newest) known = std::move(version->metadata);
  }
  hint_state = state;
  return Ok{};
}

}  // namespace edgelog::lake
