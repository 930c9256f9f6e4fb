// Finds and deletes the old versions of objects in an S3 bucket with versioning.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/bucket/repeat.h"
#include "common/bucket/s3.h"
#include "common/io/process.h"

namespace edgelog::bucket {
namespace {

constexpr std::size_t versions_in_request_max = 1000, versions_in_memory_max = 500'000;
constexpr int searched_pages_max = 20;
constexpr const char* versions_remedy =
    "the bucket keeps old versions: let the keys list and delete them (s3:ListBucketVersions, "
    "s3:DeleteObjectVersion), and lift any object lock";

bool is_refusal(const Failure& failure) { return failure.kind == Kind::refused || failure.kind == Kind::wrong_keys; }

}  // namespace

Answer<VersionPage> S3::list_versions(std::string_view prefix, const std::string& next_query, const Limits& limits) {
  const auto reply = TAKE(call({"GET", listing_target("versions=", prefix) + next_query, {}}, prefix, {}, limits));
  std::optional<VersionPage> page = parse_versions(reply.body);
  if (!page || (!next_query.empty() && page->next_query == next_query))
    return not_s3("GET", prefix, "is no listing of versions");
  const std::string whole_prefix = address_.prefix + std::string(prefix);
  std::erase_if(page->versions, [&](const ObjectVersion& version) { return !version.key.starts_with(whole_prefix); });
  return std::move(*page);
}

Answer<Ok> S3::send_deletion(const std::string& body, const Limits& limits) {
  Pairs headers{{"content-md5", md5_base64(body)}, {"content-type", "application/xml"}};
  const auto reply = call({"POST", bucket_target("delete="), std::move(headers)}, "", body, limits);
  if (!reply && is_refusal(reply.error())) return Failure{Kind::refused, reply.error().cause, versions_remedy};
  if (!reply) return reply.error();
  if (const auto failure = deletion_failure(reply->body))
    return Failure{failure->kind, fmt::format("delete old versions in {}: {}", url(), failure->cause), versions_remedy};
  return Ok{};
}

Answer<Ok> S3::remove_versions(const std::vector<ObjectVersion>& versions, const Limits& limits) {
  for (std::size_t from = 0; from < versions.size(); from += versions_in_request_max) {
    const std::string body =
        deletion_request(std::span(versions).subspan(from, std::min(versions_in_request_max, versions.size() - from)));
    TRY(repeated(limits, [&] { return send_deletion(body, limits); }));
  }
  return Ok{};
}

// Some stores have no versions at all, and some keys may not list them. Writing an object shows whether that matters.
Answer<Ok> S3::require_no_versioning(const Failure& listing, const Limits& limits) {
  if (!has_versioning_) {
    const std::string key = fmt::format("probe/{:016x}", io::random_seed());
    TRY(repeated(limits, [&] { return put(key, "edgelog", {}, limits); }));
    TRY(repeated(limits, [&] { return remove(key, limits); }));
  }
  if (has_versioning_) return Failure{Kind::refused, listing.cause, versions_remedy};
  return Ok{};
}

// A marker goes only after the versions that it hides, since the newest of those would otherwise come back.
Answer<Ok> S3::remove_old_versions(std::string_view prefix, const Limits& limits) {
  std::vector<ObjectVersion> hidden, markers;
  for (std::string next;;) {
    auto page = repeated(limits, [&] { return list_versions(prefix, next, limits); });
    if (!page) return is_refusal(page.error()) ? require_no_versioning(page.error(), limits) : page.error();
    const std::string last_key = page->versions.empty() ? "" : page->versions.back().key;
    for (ObjectVersion& version : page->versions)
      if (version.is_marker || !version.is_latest) (version.is_latest ? markers : hidden).push_back(std::move(version));
    next = std::move(page->next_query);
    if (!next.empty() && hidden.size() + markers.size() < versions_in_memory_max) continue;
    // The next page may have more versions of the last key.
    if (!next.empty()) std::erase_if(markers, [&](const ObjectVersion& marker) { return marker.key >= last_key; });
    TRY(remove_versions(hidden, limits));
    TRY(remove_versions(markers, limits));
    if (next.empty()) return Ok{};
    hidden.clear();
    markers.clear();
    next.clear();  // The version that it names may be gone, so the listing begins again.
  }
}

Answer<bool> S3::keeps_removed_objects(const Limits& limits) {
  const auto rules = call({"GET", bucket_target("lifecycle="), {}}, "", {}, limits);
  if (rules && expires_old_versions(rules->body, address_.prefix)) return false;
  std::string next, current_key;
  for (int pages = 0; pages < searched_pages_max; ++pages) {
    const auto page = list_versions("", next, limits);
    if (!page) return is_refusal(page.error()) ? Answer<bool>(true) : page.error();
    for (const ObjectVersion& version : page->versions) {
      if (version.is_marker) continue;
      if (version.is_latest) current_key = version.key;
      if (version.key != current_key) return true;
    }
    if ((next = page->next_query).empty()) return false;
  }
  return true;  // A large bucket with versioning and without a rule keeps whatever is removed next.
}

}  // namespace edgelog::bucket
