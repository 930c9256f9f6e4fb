#include "cli/backup/destination.h"

#include <fmt/core.h>
#include <mntent.h>

#include <algorithm>
#include <set>

#include "cli/backup/disks.h"
#include "cli/backup/restoration.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/worker/pause.h"

namespace edgelog::backup {
namespace {

// It has a line for each folder that was on a disk of its own.
constexpr const char* known_disks_file = "var/lib/edgelog/backup-disks";
constexpr std::size_t known_disks_max = 100;

Path nightly_settings(const Path& root) { return root / settings_folder / "backup.toml"; }

Destination as_requested(const Request& request, const std::string& target) {
  std::error_code ignored;
  const bool is_series = request.keep || target.ends_with('/') || std::filesystem::is_directory(target, ignored);
  return {is_series ? Destination::Kind::series : Destination::Kind::file, std::filesystem::absolute(target, ignored),
          request.keep ? Kept{.files = *request.keep, .days = 0} : Kept{}, request.recipients, request.recipients};
}

std::set<Path> mount_points_in(const Path& table) {
  std::set<Path> points;
  FILE* const file = ::setmntent(table.c_str(), "r");
  if (file == nullptr) return points;
  while (const mntent* const entry = ::getmntent(file))
    if (entry->mnt_dir[0] == '/') points.insert(entry->mnt_dir);
  ::endmntent(file);
  return points;
}

Status check_fstab(const Path& root, const Path& folder) {
  for (const Path& point : mount_points_in(root / "etc/fstab")) {
    if (!lies_within(folder, point) || lies_within(data_directory(root), point)) continue;
    if (!mount_points_in("/proc/self/mounts").contains(real_path(point)))
      return Error{
          Code::not_found,
          fmt::format("the backup's disk is not mounted: mount {}, or take it out of /etc/fstab", point.string())};
  }
  return Ok{};
}

// A user without root cannot write there, and is left with the check of /etc/fstab.
void remember_disk(const Path& list, std::vector<std::string> folders, const std::string& folder) {
  if (folders.size() >= known_disks_max) folders.erase(folders.begin());
  std::string lines;
  for (const std::string& each : folders) lines += each + '\n';
  if (io::make_folder(list.parent_path(), 0755)) std::ignore = io::replace_file(list, lines + folder + '\n', 0644);
}

}  // namespace

bool has_nightly_backups(const Path& root) { return io::file_exists(nightly_settings(root)); }

bool is_paused(const Path& root) { return io::file_exists(root / settings_folder / worker::pause_file); }

Result<Destination> find_destination(const Path& root, const Request& request) {
  if (request.target == "") return Error{Code::invalid, "expected a file or a folder, got an empty word"};
  // `edgelog setup --backup off` renames the file, whose keys still count.
  const bool is_off = request.target && !has_nightly_backups(root);
  const Path settings = is_off ? nightly_settings(root).replace_extension(".off") : nightly_settings(root);
  if (is_off && !io::file_exists(settings)) return as_requested(request, *request.target);
  const auto document = TAKE(config::Document::from_file(settings));
  const config::Table table = document.root();
  const Path folder = table.required_text("folder");
  const std::int64_t days = table.integer("keep", Kept().days, {1, backups_kept_max});
  const std::vector<std::string> keys = table.texts("encrypt_to", {});
  Destination chosen = as_requested(request, request.target.value_or(folder / ""));
  TRY(document.finish());  // A misspelt `encrypt_to` must not give a plain file.
  if (!folder.is_absolute()) return Error{Code::invalid, settings.string() + ": expected a full path as `folder`"};
  chosen.recipients.insert(chosen.recipients.end(), keys.begin(), keys.end());
  if (is_off || !lies_within(chosen.folder(), folder)) {
    chosen.lake_recipients = chosen.recipients;
    return chosen;
  }
  if (!keys.empty()) chosen.lake_recipients = keys;
  if (!chosen.is_series() || !lies_within(folder, chosen.target)) return chosen;
  chosen.kind = Destination::Kind::nightly_series;
  chosen.target = folder;
  chosen.lake_recipients = keys;  // Every nightly file depends on that one copy, so only these keys may lock it.
  chosen.kept = {.files = std::max(days, request.keep.value_or(0)), .days = days};
  return chosen;
}

Status check_mounted(const Path& root, const Path& folder) {
  TRY(check_fstab(root, folder));
  if (!io::file_exists(folder) || !io::file_exists(root / settings_folder)) return Ok{};
  const Path list = root / known_disks_file;
  const auto lines = io::read_file(list);
  const std::vector<std::string> known = text::split(lines ? *lines : "", '\n');
  const std::string name = real_path(folder);
  const bool had_own_disk = std::ranges::find(known, name) != known.end();
  const bool has_own_disk =
      !are_on_one_file_system(folder, root) && !are_on_one_file_system(folder, data_directory(root));
  if (has_own_disk && !had_own_disk) remember_disk(list, known, name);
  if (has_own_disk || !had_own_disk) return Ok{};
  return Error{Code::not_found,
               fmt::format("the backup's disk is not mounted: {} is now on the server's own disk. Mount "
                           "it, or delete its line in {} if that is meant",
                           name, list.string())};
}

}  // namespace edgelog::backup
