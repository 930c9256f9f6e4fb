#include "lake/rescue/inventory.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/rescue/accounting.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

std::string_view own_name_of(const std::string& name) { return std::string_view(name).substr(name.rfind('/') + 1); }

// The writer's number and its count of uploads.
std::pair<std::int64_t, std::int64_t> upload_order(const DataFile& file) {
  std::string_view rest = own_name_of(file.name);
  text::take_until(rest, '-');
  const auto writer = text::number_in<std::int64_t>(text::take_until(rest, '-'));
  return {writer, text::number_in<std::int64_t>(rest)};
}

struct Stocktaker {
  const Folder& folder;
  CheckedFiles& checked;
  const GoingOn& going_on;
  Inventory found = {};

  Status find_version();
  Result<std::string> get_if_there(const std::string& name) const;
  Status check_named_files();
  Result<bool> is_intact(const DataFile& file, const Columns& columns);
  Status find_strays();
  Status take_stray(const DataFile& file);
};

Result<std::string> Stocktaker::get_if_there(const std::string& name) const {
  auto bytes = folder.get(name);
  return bytes || !is_damage(bytes.error()) ? std::move(bytes) : std::string();
}

Status Stocktaker::find_version() {
  const auto versions = TAKE(list_versions(*folder.bucket, folder.prefix));
  found.highest_version = versions.empty() ? 0 : versions.back();
  for (auto version = versions.rbegin(); version != versions.rend() && !found.has_version; ++version) {
    const auto json = TAKE(get_if_there(version_key("", *version).substr(1)));
    auto metadata = decode_metadata(json, *version);
    if (!metadata && metadata.error().code == Code::unsupported) return metadata.error();
    found.has_version = static_cast<bool>(metadata);
    if (metadata) found.metadata = std::move(*metadata);
  }
  found.lost_metadata = !found.has_version || found.metadata.version != found.highest_version;
  return Ok{};
}

Result<bool> Stocktaker::is_intact(const DataFile& file, const Columns& columns) {
  const auto known = checked.find({file.name, file.bytes});
  if (known != checked.end() && known->second) return true;
  if (!going_on()) return stopping();
  const Status read = visit_file(folder, columns, file, [](const Rows&) { return Status(Ok{}); });
  if (!read && !is_damage(read.error())) return read.error();
  return checked[{file.name, file.bytes}] = static_cast<bool>(read);
}

Status Stocktaker::check_named_files() {
  const auto contents = folder.read_contents(found.metadata);
  if (!contents && !is_damage(contents.error())) return contents.error();
  if (!contents) found.lost_metadata = true;
  const auto list = TAKE(get_if_there(found.metadata.snapshots.back().list));
  const std::vector<Manifest> manifests = decode_manifest_list(list, true).value_or(std::vector<Manifest>());
  for (const Manifest& manifest : manifests) {
    const auto bytes = TAKE(get_if_there(manifest.name));
    const std::vector<DataFile> files = decode_manifest(bytes, manifest.spec).value_or(std::vector<DataFile>());
    for (const DataFile& file : files) {
      const auto intact = TAKE(is_intact(file, found.metadata.columns));
      (intact ? found.intact : found.lost).push_back(file);
    }
  }
  return Ok{};
}

// A file that is newer than the version may have further columns.
Status Stocktaker::take_stray(const DataFile& file) {
  const auto own = read_own_columns(folder, file);
  if (!own) return is_damage(own.error()) ? Status(Ok{}) : own.error();
  Columns columns = found.metadata.columns;
  if (own->size() > columns.size()) columns.insert(columns.end(), own->begin() + std::ssize(columns), own->end());
  const auto intact = TAKE(is_intact(file, columns));
  if (!intact) return Ok{};
  found.metadata.columns = std::move(columns);
  found.strays.push_back(file);
  return Ok{};
}

Status Stocktaker::find_strays() {
  const auto listed = TAKE(folder.list());
  std::set<std::string> named;
  for (const auto* files : {&found.intact, &found.lost})
    for (const DataFile& file : *files) named.insert(file.name);
  std::vector<DataFile> files;
  for (const auto& [name, size] : listed)
    if (name.starts_with("data/") && name.ends_with(".parquet") && !named.contains(name))
      files.push_back({name, 0, size});
  std::ranges::sort(files, std::greater(), upload_order);
  if (!found.has_version && !files.empty())
    found.metadata = {.uuid = std::string(own_name_of(files[0].name).substr(0, 8)) + fresh_uuid().substr(8),
                      .by_month = true};
  for (const DataFile& file : files) {
    if (own_name_of(file.name).starts_with(table_mark(found.metadata)))
      TRY(take_stray(file));
    else if (!found.has_version)
      return Error{
          Code::invalid,
          folder.url("") +
              " has the files of several tables, whose names begin differently; move all but one table's away"};
  }
  return Ok{};
}

}  // namespace

Result<Inventory> take_inventory(const Folder& folder, CheckedFiles& checked, const GoingOn& going_on) {
  Stocktaker taker{folder, checked, going_on};
  TRY(taker.find_version());
  Inventory& found = taker.found;
  if (found.has_version) TRY(taker.check_named_files());
  if (!found.is_whole()) TRY(taker.find_strays());
  if (found.has_version) return std::move(found);
  if (found.strays.empty())
    return Error{Code::not_found, folder.url("") + " has neither metadata nor a readable data file"};
  for (const DataFile& file : found.strays) {
    found.metadata.age_ms = std::max(found.metadata.age_ms, stored_ms_of(file));
    found.highest_version =
        std::max(found.highest_version, upload_order(file).first);  // Sweeps go by the writer's number.
  }
  return std::move(found);
}

}  // namespace edgelog::lake
