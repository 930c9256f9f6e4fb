#include "connect/lake/iceberg/folder.h"

#include <fmt/format.h>

#include <set>

#include "common/text/numbers.h"

namespace edgelog::lake {
namespace {

std::string table_mark(const Metadata& metadata) { return metadata.uuid.substr(0, 8) + "-"; }

std::set<std::string> names_in(const Manifests& manifests) {
  std::set<std::string> names;
  for (const auto& manifest : manifests) {
    names.insert(manifest->name);
    for (const DataFile& file : manifest->files) names.insert(file.name);
  }
  return names;
}

Error damaged_file(const std::string& url) {
  return {Code::corrupt,
          url + " is damaged; put it back from a backup, or move the table away to rebuild it from the log"};
}

// Leaves out the manifests that `known` has.
Result<Manifests> read_manifests(const Folder& folder, const Snapshot& snapshot, bool by_month,
                                 const std::set<std::string>& known) {
  const auto list_bytes = folder.get(snapshot.list);
  if (!list_bytes) return list_bytes.error();
  auto list = decode_manifest_list(*list_bytes, by_month);
  if (!list) return damaged_file(folder.url(snapshot.list));
  Manifests manifests;
  for (Manifest& manifest : *list) {
    if (known.contains(manifest.name)) continue;
    const auto bytes = folder.get(manifest.name);
    if (!bytes) return bytes.error();
    auto files = decode_manifest(*bytes, manifest.spec);
    if (!files || std::ssize(*bytes) != manifest.bytes) return damaged_file(folder.url(manifest.name));
    manifest.files = std::move(*files);
    manifests.push_back(std::make_shared<const Manifest>(std::move(manifest)));
  }
  return manifests;
}

}  // namespace

std::string file_stem(const Metadata& metadata, std::int64_t count) {
  return fmt::format("{}{}-{}", table_mark(metadata), metadata.writer, count);
}

Result<std::string> Folder::get(std::string_view name, std::optional<bucket::Range> range) const {
  auto object = bucket->get(key(name), range, limits);
  if (object.failed_with(bucket::Kind::missing))
    return Error{Code::not_found, url(name) +
                                      " is missing; put it back from a backup, or move the table away to "
                                      "rebuild it from the log"};
  if (!object) return object.error();
  return std::move(object->bytes);
}

Status Folder::put(std::string_view name, std::string_view bytes) const {
  TRY(bucket->put(key(name), bytes, {}, limits));
  return Ok{};
}

Status Folder::remove(std::string_view name) const {
  TRY(bucket->remove(key(name), limits));
  return Ok{};
}

Result<Contents> Folder::read_contents(const Metadata& metadata) const {
  Contents contents;
  std::set<std::string> known;
  for (auto snapshot = metadata.snapshots.rbegin(); snapshot != metadata.snapshots.rend(); ++snapshot) {
    const bool current = snapshot == metadata.snapshots.rbegin();
    auto manifests = read_manifests(*this, *snapshot, metadata.by_month, known);
    if (!manifests && !current && manifests.error().code == Code::not_found) continue;  // It is of no use to anybody.
    if (!manifests) return manifests.error();
    std::set<std::string> names = names_in(*manifests);
    names.insert(snapshot->list);
    for (const std::string& name : names)
      if (known.insert(name).second && !current) contents.retired[name] = snapshot->sequence;
    if (current) std::tie(contents.list, contents.manifests) = std::pair(snapshot->list, std::move(*manifests));
  }
  return contents;
}

Status Folder::sweep(const Metadata& metadata, const Contents& contents, std::int64_t writer_max) const {
  const auto objects = bucket::list_all(*bucket, key(""), limits);
  if (!objects) return objects.error();
  std::set<std::string> live = names_in(contents.manifests);
  live.insert(contents.list);
  const std::string mark = table_mark(metadata);
  for (const bucket::Info& object : *objects) {
    const std::string name = object.key.substr(prefix.size() + 1), own_name = name.substr(name.rfind('/') + 1);
    if (!own_name.starts_with(mark) || text::number_in(own_name.substr(mark.size()), INT64_MAX) > writer_max) continue;
    if (!live.contains(name) && !contents.retired.contains(name)) TRY(remove(name));
  }
  return Ok{};
}

}  // namespace edgelog::lake
