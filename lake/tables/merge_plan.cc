#include "lake/tables/merge_plan.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

#include "lake/iceberg/table.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t similar_files = 10, merged_files_max = 100;
constexpr std::int64_t quiet_ms = 86'400'000;
// The classes of size end here. A larger file is final.
constexpr std::array<std::int64_t, 4> size_classes{32 << 10, 320 << 10, 3200 << 10, merged_bytes_max / 2};

// Rows that compress to almost nothing still take time to merge, so they count too until a file is fairly large.
std::size_t class_of(const DataFile& file) {
  constexpr std::int64_t row_bytes = 32;
  const std::int64_t size = std::max(file.bytes, std::min(file.rows * row_bytes, size_classes[1]));
  return static_cast<std::size_t>(std::ranges::upper_bound(size_classes, size) - size_classes.begin());
}

// The first files that fit into one.
FileList first_that_fit(FileList files) {
  std::size_t count = 0;
  for (std::int64_t bytes = 0; count < std::min(files.size(), merged_files_max); ++count)
    if ((bytes += files[count]->bytes) > merged_bytes_max) break;
  files.resize(count);
  return files;
}

FileList plan_within(FileList files, std::int64_t now_ms) {
  std::ranges::stable_sort(files, {}, [](const DataFile* file) { return stored_ms_of(*file); });
  if (files.size() > 1 && stored_ms_of(*files.back()) + quiet_ms <= now_ms) return first_that_fit(files);
  std::array<FileList, size_classes.size()> by_class;
  for (const DataFile* file : files) by_class[class_of(*file)].push_back(file);
  for (const FileList& similar : by_class)
    if (FileList fitting = first_that_fit(similar); fitting.size() >= similar_files || fitting.size() < similar.size())
      return fitting;
  return {};
}

}  // namespace

FileList plan_merge(const FileList& files, Ages ages, const Eras& eras) {
  // A file lives as long as its newest row. So that no row stays more than a tenth too long, periods are kept apart.
  const std::int64_t period_ms = ages.retention_ms > 0 ? std::max<std::int64_t>(ages.retention_ms / 10, 1) : INT64_MAX;
  std::map<std::tuple<std::optional<std::int32_t>, std::int64_t, std::int64_t>, FileList> groups;
  for (const DataFile* file : files)
    if (class_of(*file) < size_classes.size())
      groups[{file->month, stored_ms_of(*file) / period_ms, eras.start_ms(stored_ms_of(*file))}].push_back(file);
  for (auto& [key, group] : groups)
    if (FileList plan = plan_within(std::move(group), ages.now_ms); !plan.empty()) return plan;
  return {};
}

FileList past_retention(const FileList& files, Ages ages) {
  FileList expired;
  for (const DataFile* file : files)
    if (ages.retention_ms > 0 && stored_ms_of(*file) + ages.retention_ms <= ages.now_ms) expired.push_back(file);
  return expired;
}

}  // namespace edgelog::lake
