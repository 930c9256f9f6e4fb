#include "lake/iceberg/folder.h"

#include <fmt/format.h>

#include <set>

#include "common/text/numbers.h"

namespace edgelog::lake {
namespace {

std::set<std::string> names_in(const Manifests& manifests) {
  std::set<std::string> names;
  for (const auto& manifest : manifests) {
    names.insert(manifest->name);
    for (const DataFile& file : manifest->files) names.insert(file.name);
  }
  return names;
}

Error damaged_file(const Folder& folder, const std::string& name) {
  return {Code::corrupt, folder.url(name) + " is damaged; " + folder.remedy()};
}

// Leaves out the manifests that `known` has.
Result<Manifests> read_manifests(const Folder& folder, const Snapshot& snapshot, bool by_month,
                                 const std::set<std::string>& known) {
  const auto list_bytes = TAKE(folder.get(snapshot.list));
  auto list = decode_manifest_list(list_bytes, by_month);
  if (!list) return damaged_file(folder, snapshot.list);
  Manifests manifests;
  for (Manifest& manifest : *list) {
    if (known.contains(manifest.name)) continue;
    const auto bytes = TAKE(folder.get(manifest.name));
    auto files = decode_manifest(bytes, manifest.spec);
    if (!files || std::ssize(bytes) != manifest.bytes) return damaged_file(folder, manifest.name);
    manifest.files = std::move(*files);
    manifests.push_back(std::make_shared<const Manifest>(std::move(manifest)));
  }
  return manifests;
}

}  // namespace

std::string table_mark(const Metadata& metadata) { return metadata.uuid.substr(0, 8) + "-"; }

std::vector<const DataFile*> Contents::files() const {
  std::vector<const DataFile*> all;
  for (const auto& manifest : manifests)
    for (const DataFile& file : manifest->files) all.push_back(&file);
  return all;
}

std::set<std::string> Contents::needed() const {
  std::set<std::string> names = names_in(manifests);
  if (!list.empty()) names.insert(list);
  return names;
}

std::string Folder::remedy() const {
  if (!prefix.starts_with(topic_prefix(""))) return "delete the folder " + url("") + ", and the table begins again";
  return fmt::format("put it back from a copy, or run `edgelog lake repair {}`", prefix.substr(prefix.find('/') + 1));
}

std::string file_stem(const Metadata& metadata, std::int64_t count) {
  return fmt::format("{}{}-{}", table_mark(metadata), metadata.writer, count);
}

Result<std::string> Folder::get(std::string_view name, std::optional<bucket::Range> range) const {
  auto object = bucket->get(key(name), range, limits);
  if (object.failed_with(bucket::Kind::missing)) return Error{Code::not_found, url(name) + " is missing; " + remedy()};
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

Result<Folder::Sizes> Folder::list() const {
  const auto objects = TAKE(bucket::list_all(*bucket, key(""), limits));
  Sizes sizes;
  for (const bucket::Info& object : objects)
    sizes[object.key.substr(prefix.size() + 1)] = static_cast<std::int64_t>(object.size);
  return sizes;
}

Result<std::vector<std::string>> Folder::find_missing(const Contents& contents, const Sizes& listed) const {
  constexpr std::size_t confirmed_max = 10;
  Sizes wanted;
  for (const auto& manifest : contents.manifests) wanted[manifest->name] = manifest->bytes;
  for (const DataFile* file : contents.files()) wanted[file->name] = file->bytes;
  std::vector<std::string> missing;
  for (const std::string& name : contents.needed()) {
    const auto fits = [&](std::int64_t size) { return !wanted.contains(name) || wanted[name] == size; };
    if (listed.contains(name) && fits(listed.at(name))) continue;
    if (missing.size() < confirmed_max) {  // A listing may lag behind the store.
      const auto info = bucket->head(key(name), limits);
      if (!info && !info.failed_with(bucket::Kind::missing)) return info.error();
      if (info && fits(static_cast<std::int64_t>(info->size))) continue;
    }
    missing.push_back(name);
  }
  return missing;
}

Status Folder::sweep(const Metadata& metadata, const Contents& contents, std::int64_t writer_max) const {
  const auto listed = TAKE(list());
  return sweep(metadata, contents, writer_max, listed);
}

Status Folder::sweep(const Metadata& metadata, const Contents& contents, std::int64_t writer_max,
                     const Sizes& listed) const {
  ASSERT(writer_max <= metadata.writer && "L4: a version says nothing of the files of later writers");
  const std::set<std::string> needed = contents.needed();
  const std::string mark = table_mark(metadata);
  for (const auto& [name, size] : listed) {
    const std::string own_name = name.substr(name.rfind('/') + 1);
    if (!own_name.starts_with(mark) || text::number_in(own_name.substr(mark.size()), INT64_MAX) > writer_max) continue;
    if (!needed.contains(name) && !contents.retired.contains(name)) TRY(remove(name));
  }
  return Ok{};
}

}  // namespace edgelog::lake
