#include "lake/iceberg/table.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/sasl/scram.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t age_step_max_ms = 2 * 86'400'000;

Error overtaken(const Folder& folder) { return {Code::exists, folder.url("") + " has another writer"}; }

std::string month_folder(std::optional<std::int32_t> month) {
  if (!month) return "undated";
  const std::int32_t since_year_0 = *month + 1970 * 12;
  return fmt::format("{:04}-{:02}", since_year_0 / 12, since_year_0 % 12 + 1);
}

}  // namespace

std::string fresh_uuid() {
  const std::string digits = text::hex(sasl::random_bytes(16));
  return fmt::format("{}-{}-4{}-8{}-{}", digits.substr(0, 8), digits.substr(8, 4), digits.substr(13, 3),
                     digits.substr(17, 3), digits.substr(20));
}

std::int64_t stored_ms_of(const DataFile& file) {
  return 1000 * text::number_in<std::int64_t>(std::string_view(file.name).substr(file.name.rfind('-') + 1));
}

Result<Table> Table::claim(Folder folder, const Options& options, WallMillis now) {
  auto newest = TAKE(load_newest(*folder.bucket, folder.prefix, folder.limits));
  Table table(std::move(folder), options.history);
  std::optional<Version>& version = newest;
  if (version) table.metadata_ = std::move(version->metadata);
  TRY(version ? table.take_over(now) : table.create(options, now));
  return table;
}

Status Table::create(const Options& options, WallMillis now) {
  const auto data = TAKE(folder_.bucket->list(folder_.key("data/"), {}, folder_.limits));
  if (!data.objects.empty())
    return Error{Code::corrupt, folder_.url("") + " has data files but no metadata; " + folder_.remedy()};
  metadata_.uuid = options.uuid;
  metadata_.location = location_of(*folder_.bucket, folder_.prefix);
  metadata_.writer = 1;
  metadata_.clock = now;
  metadata_.by_month = options.by_month;
  metadata_.columns = options.columns;
  return commit({}, now);
}

Status Table::take_over(WallMillis now) {
  Metadata next = successor(now);
  next.writer = next.version;
  TRY(publish(std::move(next)));
  auto contents = TAKE(folder_.read_contents(metadata_));
  contents_ = std::move(contents);
  // Iceberg's addresses are absolute, so a table that was moved or copied needs new manifests.
  if (metadata_.location != location_of(*folder_.bucket, folder_.prefix))
    TRY(commit({.same_rows = true, .ends_history = true}, now));
  return delete_leftovers();
}

Table Table::restart(Folder folder, Metadata metadata, std::int64_t version, std::int64_t first_upload) {
  Table table(std::move(folder), {});
  table.metadata_ = std::move(metadata);
  table.metadata_.snapshots.clear();
  table.metadata_.version = version - 1;
  table.metadata_.writer = table.restarted_ = version;
  table.uploads_ = table.committed_uploads_ = first_upload;
  return table;
}

std::int64_t Table::age_ms(WallMillis now) const {
  return metadata_.age_ms + std::clamp<std::int64_t>(now.value() - metadata_.clock.value(), 0, age_step_max_ms);
}

bool Table::has_only_expired_history(WallMillis now) const {
  return metadata_.snapshots.size() > 1 && metadata_.snapshots.back().age_ms + to_millis(history_) <= age_ms(now);
}

Metadata Table::successor(WallMillis now) const {
  Metadata next = metadata_;
  ++next.version;
  next.updated = std::max(now, metadata_.updated + milliseconds(1));
  // DuckDB ignores snapshots from the future, so a clock that was once ahead would hide all rows until then.
  if (is_ahead_of(now)) {
    next.updated = now;
    WallMillis latest = now;
    for (auto snapshot = next.snapshots.rbegin(); snapshot != next.snapshots.rend(); ++snapshot)
      latest = snapshot->at = std::min(snapshot->at, latest + milliseconds(-1));
  }
  next.clock = now;
  next.age_ms = age_ms(now);
  return next;
}

Result<DataFile> Table::upload(std::string_view parquet, DataFile file, std::int64_t stored_ms) {
  ASSERT(is_newest_ && "L3: after an error, a writer claims the table again");
  file.name = fmt::format("data/{}{}-{}.parquet", metadata_.by_month ? month_folder(file.month) + "/" : "",
                          file_stem(metadata_, ++uploads_), (stored_ms + 999) / 1000);
  file.bytes = std::ssize(parquet);
  TRY(folder_.put(file.name, parquet));
  return file;
}

Status Table::commit(Change change, WallMillis now) {
  ASSERT(is_newest_ && "L3: after an error, a writer claims the table again");
  Metadata next = successor(now);
  next.location = location_of(*folder_.bucket, folder_.prefix);
  if (change.columns) next.columns = std::move(*change.columns);
  if (change.progress) next.progress = std::move(*change.progress);
  if (!change.added.empty() || !change.removed.empty() || next.snapshots.empty() || next.location != metadata_.location)
    TRY(add_snapshot(next, change));
  auto oldest = next.snapshots.begin();
  while (oldest + 1 != next.snapshots.end() &&
         (change.ends_history || oldest[1].age_ms + to_millis(history_) <= next.age_ms))
    ++oldest;
  next.snapshots.erase(next.snapshots.begin(), oldest);
  TRY(publish(std::move(next)));
  committed_uploads_ = uploads_;
  return Ok{};
}

Status Table::publish(Metadata next) {
  ASSERT(next.version == metadata_.version + 1 && "L1: a version continues the one before it");
  is_newest_ = false;
  const auto put = folder_.bucket->put(version_key(folder_.prefix, next.version), encode_metadata(next),
                                       folder_.if_rivals(bucket::Condition::if_absent()), folder_.limits);
  if (put.failed_with(bucket::Kind::condition_failed)) {
    if (next.version == 1) TRY(folder_.remove(next.snapshots.back().list));  // The winner's table has another uuid.
    return overtaken(folder_);
  }
  if (!put) return put.error();
  metadata_ = std::move(next);
  return announce();
}

// False if somebody else has changed the hint.
Result<bool> Table::move_hint() {
  const bucket::Condition condition = std::exchange(hint_, {}).value_or(bucket::Condition::if_absent());
  const auto tag = folder_.bucket->put(folder_.key(hint_name), std::to_string(metadata_.version),
                                       folder_.if_rivals(condition), folder_.limits);
  if (tag.failed_with(bucket::Kind::condition_failed) || tag.failed_with(bucket::Kind::missing)) return false;
  if (!tag) return tag.error();
  hint_ = bucket::Condition::if_match(*tag);
  is_newest_ = true;
  return true;
}

// Makes sure that the version just written counts (L2), and points the hint at it. A writer moves the hint before it
// deletes a version. So while the hint is still ours, this number has not expired, and no listing is needed.
Status Table::announce() {
  // MinIO would create a missing hint, so the version before has to show that the table is still there.
  const bool continues =
      hint_ && folder_.bucket->head(version_key(folder_.prefix, metadata_.version - 1), folder_.limits);
  const auto moved = TAKE(continues ? move_hint() : Result<bool>(false));
  if (!moved) return announce_after_listing();
  if (metadata_.version > versions_kept) expired_versions_.push_back(metadata_.version - versions_kept);
  return Ok{};
}

Status Table::announce_after_listing() {
  is_newest_ = false;
  for (int tries = 0; tries < 3; ++tries) {
    if (!hint_) {
      const auto hint = folder_.bucket->head(folder_.key(hint_name), folder_.limits);
      if (!hint && !hint.failed_with(bucket::Kind::missing)) return hint.error();
      hint_ = hint ? bucket::Condition::if_match(hint->etag) : bucket::Condition::if_absent();
    }
    const auto versions = TAKE(list_versions(*folder_.bucket, folder_.prefix, folder_.limits));
    TRY(check_is_newest(versions));
    const auto moved = TAKE(move_hint());
    if (!moved) continue;
    expired_versions_.assign(versions.begin(), std::ranges::upper_bound(versions, metadata_.version - versions_kept));
    return Ok{};
  }
  return overtaken(folder_);
}

// It takes back a version that continues nothing: one that had expired already, or one of a table that was deleted.
Status Table::check_is_newest(const std::vector<std::int64_t>& versions) const {
  if (versions.empty()) return overtaken(folder_);
  const std::int64_t own = metadata_.version, newest = versions.back();
  const bool continues = own == restarted_ || std::ranges::binary_search(versions, own - 1);
  if (continues) return newest == own ? Status(Ok{}) : overtaken(folder_);
  if (newest == own || newest >= own + versions_kept)
    TRY(folder_.bucket->remove(version_key(folder_.prefix, own), folder_.limits));
  if (newest != own) return overtaken(folder_);
  // The files of this last commit would keep the next table from being created.
  for (const DataFile* file : files())
    if (file->sequence == own && uploads_ > committed_uploads_) TRY(folder_.remove(file->name));
  return Error{Code::exists, folder_.url("") + " was deleted, and begins again"};
}

}  // namespace edgelog::lake
