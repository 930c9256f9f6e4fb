// Deletes the objects that a table no longer needs (L4).
#include <algorithm>
#include <utility>

#include "lake/iceberg/table.h"

namespace edgelog::lake {

bool Table::has_expired_files() const {
  const auto is_expired = [&](const auto& entry) { return entry.second < metadata_.snapshots.front().sequence; };
  return !expired_versions_.empty() || (missing_.empty() && std::ranges::any_of(contents_.retired, is_expired));
}

Status Table::delete_expired_files() {
  ASSERT(is_newest_ && "L2: only a version that counts lets anything expire");
  for (const std::int64_t version : std::exchange(expired_versions_, {}))
    TRY(folder_.bucket->remove(version_key(folder_.prefix, version), folder_.limits));
  if (!has_expired_files()) return Ok{};
  const std::set<std::string> needed = contents_.needed();
  for (auto entry = contents_.retired.begin(); entry != contents_.retired.end();) {
    const bool expired = entry->second < metadata_.snapshots.front().sequence;
    ASSERT(!needed.contains(entry->first) && "L4: no file of the current snapshot is deleted");
    if (expired) TRY(folder_.remove(entry->first));
    entry = expired ? contents_.retired.erase(entry) : std::next(entry);
  }
  return Ok{};
}

// Unfinished puts go before the listing, so that none can become a file behind it.
Status Table::delete_leftovers() {
  ASSERT(uploads_ == committed_uploads_ && "L7: a sweep finds only uploads that nobody can commit");
  TRY(folder_.bucket->abandon_puts(folder_.key(""), folder_.limits));
  const auto listed = TAKE(folder_.list());
  auto missing = TAKE(folder_.find_missing(contents_, listed));
  missing_ = std::move(missing);
  if (missing_.empty()) TRY(folder_.sweep(metadata_, contents_, metadata_.writer, listed));
  return delete_expired_files();
}

Status Table::sweep() {
  TRY(announce_after_listing());
  return delete_leftovers();
}

Status Table::purge(WallMillis now) {
  for (std::int64_t i = 0; i < versions_kept; ++i) {
    // A copy would cost time for each request on record. After an error, nobody uses this version any more (L3).
    auto erased = std::exchange(metadata_.progress.erased, {});
    Metadata next = successor(now);
    next.progress.erased = std::move(erased);
    TRY(publish(std::move(next)));
  }
  TRY(sweep());
  if (!missing_.empty()) return Error{Code::not_found, folder_.url(missing_[0]) + " is missing; " + folder_.remedy()};
  ASSERT(!has_expired_files() && "L6: nothing that has expired is left when a request is answered");
  return Ok{};
}

Status Table::forget_past() {
  const auto versions = TAKE(list_versions(*folder_.bucket, folder_.prefix, folder_.limits));
  expired_versions_.assign(versions.begin(), std::ranges::lower_bound(versions, metadata_.version));
  return delete_leftovers();
}

Status Table::withdraw() const {
  if (uploads_ == committed_uploads_) return Ok{};
  const auto newest = TAKE(load_newest(*folder_.bucket, folder_.prefix, folder_.limits));
  const std::optional<Version>& version = newest;
  if (!version) return Ok{};
  // A new table has taken this place, and its writer never deletes the files of another.
  if (version->metadata.uuid != metadata_.uuid) return folder_.sweep(metadata_, {}, metadata_.writer);
  // While no later writer has come, a commit of ours may still be on its way.
  if (version->metadata.writer <= metadata_.writer) return Ok{};
  const auto contents = TAKE(folder_.read_contents(version->metadata));
  return folder_.sweep(version->metadata, contents, metadata_.writer);
}

}  // namespace edgelog::lake
