#include "lake/rescue/accounting.h"

#include <algorithm>
#include <map>

#include "common/base/hash.h"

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

// The rows of one result fall into one share, with the rows that replace them.
struct Identities {
  std::uint64_t row;
  std::optional<std::uint64_t> result = {};

  Identities(const ResultColumns& results, const Rows& rows, std::size_t index) : row(row_identity(rows, index)) {
    if (const auto identity = results.identity(rows, index)) result = fnv1a(*identity);
  }
  bool is_in(Share share) const { return share.has(result.value_or(row)); }
};

// In rising order.
Result<std::vector<std::uint64_t>> identities_in(const TableFiles& table, const FileList& files, Share share) {
  const ResultColumns results(table.metadata.columns);
  std::vector<std::uint64_t> identities;
  for (const DataFile* file : files)
    TRY(visit_file(table.folder, table.metadata.columns, *file, [&](const Rows& rows) -> Status {
      for (std::size_t row = 0; row < rows.count; ++row) {
        const Identities own(results, rows, row);
        if (own.is_in(share)) identities.push_back(own.row);
        if (own.is_in(share) && own.result) identities.push_back(*own.result);
      }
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
  std::int64_t vanished_results = 0;  // Rows of a key and window of which the source has none.

  Status check_file(const DataFile& file, const std::vector<std::uint64_t>& in_source, Share share);
  Status check_month(const FileList& gone, const FileList& added);
};

Status Accountant::check_file(const DataFile& file, const std::vector<std::uint64_t>& in_source, Share share) {
  const bool expired = !past_retention({&file}, ages).empty();
  const ResultColumns results(copy.metadata.columns);
  const Status read = visit_file(copy.folder, copy.metadata.columns, file, [&](const Rows& rows) -> Status {
    const std::vector<Eraser::Match> matches = eraser.find(copy.metadata.columns, rows);
    for (std::size_t row = 0; row < rows.count; ++row) {
      const Identities own(results, rows, row);
      if (!own.is_in(share) || std::ranges::binary_search(in_source, own.row)) continue;
      if (matches[row] == Eraser::Match::named)
        ++removals.erased;
      else if (expired)
        ++removals.expired;
      else if (own.result)
        ++(std::ranges::binary_search(in_source, *own.result) ? removals.replaced : vanished_results);
      else
        ++removals.unexplained;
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
    const auto in_source = TAKE(identities_in(source, added, share));
    for (const DataFile* file : gone) TRY(check_file(*file, in_source, share));
  }
  return Ok{};
}

// A retraction leaves no row, so only the table's count tells of it. That proves nothing once rows may have been lost.
std::int64_t replaced_between(const Progress& earlier, const Progress& later) {
  const bool lost_none = earlier.missing_at == later.missing_at && earlier.repaired_at == later.repaired_at;
  return lost_none ? later.replaced_rows - earlier.replaced_rows : 0;
}

}  // namespace

Result<std::optional<TableFiles>> load_table_files(const Folder& folder) {
  auto newest = TAKE(load_newest(*folder.bucket, folder.prefix, folder.limits));
  std::optional<Version>& version = newest;
  if (!version) return std::optional<TableFiles>();
  std::vector<Snapshot>& snapshots = version->metadata.snapshots;
  snapshots.erase(snapshots.begin(), snapshots.end() - 1);
  auto contents = TAKE(folder.read_contents(version->metadata));
  return std::optional(TableFiles{folder, std::move(version->metadata), std::move(contents)});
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
  Removals& removals = accountant.removals;
  const bool are_retracted = accountant.vanished_results + removals.replaced <=
                             replaced_between(copy.metadata.progress, source.metadata.progress);
  (are_retracted ? removals.replaced : removals.unexplained) += accountant.vanished_results;
  return removals;
}

}  // namespace edgelog::lake
