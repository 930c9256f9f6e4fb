// Writes the manifests and the manifest list of a table's next snapshot.
#include <fmt/format.h>

#include <algorithm>

#include "lake/iceberg/table.h"

namespace edgelog::lake {
namespace {

// A commit joins its new files with the manifests that are not full. One that only appends takes far smaller ones for
// full, so that it does not write the entries of earlier months again.
constexpr std::size_t manifest_files_full = 100, appended_files_full = 10;

std::string_view operation_of(const Change& change) {
  if (change.same_rows) return "replace";
  if (change.removed.empty()) return "append";
  return change.added.empty() ? "delete" : "overwrite";
}

}  // namespace

Status Table::add_snapshot(Metadata& next, Change& change) {
  const std::string operation(operation_of(change));
  const auto retire = [&](const std::string& name) { contents_.retired[name] = metadata_.snapshots.back().sequence; };
  const auto is_removed = [&](const DataFile& file) { return change.removed.contains(file.name); };
  if (!metadata_.snapshots.empty()) retire(contents_.list);
  std::map<Spec, std::vector<DataFile>> to_list;
  for (DataFile& file : change.added) {
    file.sequence = next.version;
    to_list[spec_of(next, file)].push_back(std::move(file));
  }
  const std::size_t full = change.removed.empty() ? appended_files_full : manifest_files_full;
  std::erase_if(contents_.manifests, [&](const auto& manifest) {
    const bool is_joined = manifest->files.size() < full && to_list.contains(manifest->spec);
    if (!is_joined && next.location == metadata_.location && std::ranges::none_of(manifest->files, is_removed))
      return false;
    retire(manifest->name);
    for (const DataFile& file : manifest->files)
      is_removed(file) ? retire(file.name) : to_list[manifest->spec].push_back(file);
    return true;
  });
  if (to_list.contains(Spec::early)) next.has_early_spec = true;
  for (auto& [spec, files] : to_list) TRY(add_manifests(next, spec, std::move(files)));

  Totals totals;
  for (const DataFile* file : this->files())
    totals = {totals.files + 1, totals.rows + file->rows, totals.bytes + file->bytes};
  contents_.list = fmt::format("metadata/{}-list.avro", file_stem(next, ++uploads_));
  next.snapshots.push_back({next.version, next.updated, next.age_ms, operation, contents_.list, totals});
  return folder_.put(contents_.list, encode_manifest_list(next, contents_.manifests));
}

// Large files go first, so the full manifests get the files that no merge is going to remove.
Status Table::add_manifests(const Metadata& next, Spec spec, std::vector<DataFile> files) {
  std::ranges::sort(files, [](const DataFile& a, const DataFile& b) {
    return std::tie(b.bytes, a.name) < std::tie(a.bytes, b.name);
  });
  for (std::size_t from = 0; from < files.size(); from += manifest_files_full) {
    const auto part = std::span(files).subspan(from, std::min(manifest_files_full, files.size() - from));
    Manifest manifest{fmt::format("metadata/{}-manifest.avro", file_stem(next, ++uploads_)), 0, next.version, spec};
    manifest.files.assign(part.begin(), part.end());
    const std::string bytes = encode_manifest(next, manifest);
    manifest.bytes = std::ssize(bytes);
    TRY(folder_.put(manifest.name, bytes));
    contents_.manifests.push_back(std::make_shared<const Manifest>(std::move(manifest)));
  }
  return Ok{};
}

}  // namespace edgelog::lake
