#include "connect/lake/rescue/accounting.h"

#include <algorithm>
#include <map>

namespace edgelog::lake {
namespace {

constexpr std::int64_t identities_max = 16'000'000;  // A larger month is compared in several passes.

using FilesByMonth = std::map<std::optional<std::int32_t>, FileList>;

FilesByMonth only_in(const TableFiles& one, const TableFiles& other) {
  const std::set<std::string> shared = other.contents.needed();
  FilesByMonth files;
  for (const DataFile* file : one.contents.files())
    if (!shared.contains(file->name)) files[file->month].push_back(file);
  return files;
}

struct Share {
  std::uint64_t index, count;
  bool has(std::uint64_t identity) const { return identity % count == index; }
};

// In rising order.
Result<std::vector<std::uint64_t>> identities_in(const TableFiles& table, const FileList& files, Share share) {
  std::vector<std::uint64_t> identities;
  for (const DataFile* file : files)
    TRY(visit_file(table.folder, table.metadata.columns, *file, [&](const Rows& rows) -> Status {
      for (std::size_t row = 0; row < rows.count; ++row)
        if (const std::uint64_t identity = row_identity(rows, row); share.has(identity)) identities.push_back(identity);
      return Ok{};
    }));
  std::ranges::sort(identities);
  return identities;
}

struct Accountant {
  const TableFiles &copy, &source;
  Ages ages;
  Eraser eraser;
  Removals removals = {};

  Status check_file(const DataFile& file, const std::vector<std::uint64_t>& in_source, Share share);
  Status check_month(const FileList& gone, const FileList& added);
};

Status Accountant::check_file(const DataFile& file, const std::vector<std::uint64_t>& in_source, Share share) {
  const bool expired = !past_retention({&file}, ages).empty();
  const Status read = visit_file(copy.folder, copy.metadata.columns, file, [&](const Rows& rows) -> Status {
    const std::vector<Eraser::Match> matches = eraser.find(copy.metadata.columns, rows);
    for (std::size_t row = 0; row < rows.count; ++row) {
      const std::uint64_t identity = row_identity(rows, row);
      if (!share.has(identity) || std::ranges::binary_search(in_source, identity)) continue;
      ++(matches[row] == Eraser::Match::named ? removals.erased : expired ? removals.expired : removals.unexplained);
    }
    return Ok{};
  });
  return read || is_damage(read.error()) ? Ok{} : read;
}

// Merging and erasing keep a row in its month, and put it in a file that the copy does not have yet.
Status Accountant::check_month(const FileList& gone, const FileList& added) {
  std::int64_t rows = 0;
  for (const DataFile* file : added) rows += file->rows;
  for (Share share{0, static_cast<std::uint64_t>(rows / identities_max + 1)}; share.index < share.count;
       ++share.index) {
    const auto in_source = identities_in(source, added, share);
    if (!in_source) return in_source.error();
    for (const DataFile* file : gone) TRY(check_file(*file, *in_source, share));
  }
  return Ok{};
}

}  // namespace

Result<std::optional<TableFiles>> load_table_files(const Folder& folder) {
  auto newest = load_newest(*folder.bucket, folder.prefix, folder.limits);
  if (!newest) return newest.error();
  std::optional<Version>& version = *newest;
  if (!version) return std::optional<TableFiles>();
  std::vector<Snapshot>& snapshots = version->metadata.snapshots;
  snapshots.erase(snapshots.begin(), snapshots.end() - 1);
  auto contents = folder.read_contents(version->metadata);
  if (!contents) return contents.error();
  return std::optional(TableFiles{folder, std::move(version->metadata), std::move(*contents)});
}

Result<Removals> account_for_rows(const TableFiles& copy, const TableFiles& source,
                                  const std::vector<Request>& requests, Duration retention) {
  std::vector<Erasure> erasures;
  for (const Request& request : requests)
    if (source.metadata.progress.erased.contains(request.id) && !copy.metadata.progress.erased.contains(request.id))
      erasures.push_back({request, {.all_rows = true}});
  Accountant accountant{copy, source, {source.metadata.age_ms, to_millis(retention)}, Eraser(std::move(erasures))};
  FilesByMonth added = only_in(source, copy);
  for (const auto& [month, gone] : only_in(copy, source)) TRY(accountant.check_month(gone, added[month]));
  return accountant.removals;
}

}  // namespace edgelog::lake
