// Deletes the objects that a table no longer needs (L4).
#include <algorithm>
#include <utility>

#include "connect/lake/iceberg/table.h"

namespace edgelog::lake {

bool Table::has_expired_files() const {
  const auto is_expired = [&](const auto& entry) { return entry.second < metadata_.snapshots.front().sequence; };
  return !expired_versions_.empty() || std::ranges::any_of(contents_.retired, is_expired);
}

Status Table::delete_expired_files() {
  for (const std::int64_t version : std::exchange(expired_versions_, {}))
    TRY(folder_.bucket->remove(version_key(folder_.prefix, version), folder_.limits));
  for (auto entry = contents_.retired.begin(); entry != contents_.retired.end();) {
    const bool expired = entry->second < metadata_.snapshots.front().sequence;
    if (expired) TRY(folder_.remove(entry->first));
    entry = expired ? contents_.retired.erase(entry) : std::next(entry);
  }
  return Ok{};
}

// Unfinished puts go before the listing, so that none can become a file behind it.
Status Table::delete_leftovers() {
  TRY(folder_.bucket->abandon_puts(folder_.key(""), folder_.limits));
  TRY(delete_expired_files());
  return folder_.sweep(metadata_, contents_, metadata_.writer);
}

Status Table::sweep() {
  TRY(announce());
  return delete_leftovers();
}

Status Table::purge(WallMillis now) {
  for (std::int64_t i = 0; i < versions_kept; ++i) TRY(publish(successor(now)));
  return delete_leftovers();
}

Status Table::withdraw() const {
  if (uploads_ == committed_uploads_) return Ok{};
  const auto newest = load_newest(*folder_.bucket, folder_.prefix, folder_.limits);
  if (!newest) return newest.error();
  const std::optional<Version>& version = *newest;
  if (!version) return Ok{};
  // A new table has taken this place, and its writer never deletes the files of another.
  if (version->metadata.uuid != metadata_.uuid) return folder_.sweep(metadata_, {}, metadata_.writer);
  // While no later writer has come, a commit of ours may still be on its way.
  if (version->metadata.writer <= metadata_.writer) return Ok{};
  const auto contents = folder_.read_contents(version->metadata);
  if (!contents) return contents.error();
  return folder_.sweep(version->metadata, *contents, metadata_.writer);
}

}  // namespace edgelog::lake
