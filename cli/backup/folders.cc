#include "cli/backup/folders.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "common/io/descriptor.h"
#include "common/io/files.h"

namespace edgelog::backup {
namespace {

constexpr const char* staging_name = "restoring";
constexpr std::string_view replaced_prefix = "replaced-";

Status move_entries(const std::vector<std::string>& names, const Path& from, const Path& to) {
  for (const std::string& name : names) {
    if (::rename((from / name).c_str(), (to / name).c_str()) != 0) return io::system_error("move", from / name);
    TRY(sync_folder(to));
  }
  return sync_folder(from);
}

}  // namespace

Path real_path(const Path& path) {
  std::error_code failure;
  Path real = std::filesystem::weakly_canonical(std::filesystem::absolute(path, failure), failure);
  if (failure) real = path.lexically_normal();
  return real.has_filename() ? real : real.parent_path();
}

bool lies_within(const Path& inner, const Path& outer) {
  const Path wanted = real_path(outer);
  std::error_code ignored;
  for (Path path = real_path(inner);; path = path.parent_path()) {
    if (path == wanted || std::filesystem::equivalent(path, wanted, ignored)) return true;
    if (!path.has_relative_path()) return false;
  }
}

Status sync_folder(const Path& folder) {
  const io::OwnedDescriptor opened(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return opened && ::fsync(opened.get()) == 0 ? Status(Ok{}) : io::system_error("sync", folder);
}

Result<std::vector<std::string>> content_of(const Path& folder) {
  std::vector<std::string> names;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(folder, failure), end; !failure && entry != end;
       entry.increment(failure)) {
    std::string name = entry->path().filename();
    if (name != staging_name && name != "lost+found" && !name.starts_with(replaced_prefix))
      names.push_back(std::move(name));
  }
  if (failure && failure != std::errc::no_such_file_or_directory)
    return Error{Code::io, "list " + folder.string() + ": " + failure.message()};
  std::ranges::sort(names);
  return names;
}

Result<Path> begin_staging(const Path& folder) {
  TRY(io::make_folder(folder.parent_path(), 0755));
  TRY(io::make_folder(folder));
  abandon_staging(folder);
  const Path staging = folder / staging_name;
  if (::mkdir(staging.c_str(), 0700) != 0) return io::system_error("create", staging);
  return staging;
}

void abandon_staging(const Path& folder) {
  std::error_code ignored;  // the next restore tries again
  std::filesystem::remove_all(folder / staging_name, ignored);
}

bool has_staging(const Path& folder) { return io::file_exists(folder / staging_name); }

Result<Path> swap_in_staged(const Path& folder, const std::string& stamp, const std::string& keystone) {
  const Path staging = folder / staging_name;
  auto old_names = TAKE(content_of(folder));
  auto new_names = TAKE(content_of(staging));
  std::ranges::stable_partition(old_names, [&](const std::string& name) { return name == keystone; });
  std::ranges::stable_partition(new_names, [&](const std::string& name) { return name != keystone; });
  std::string aside;
  if (!old_names.empty()) {
    aside = folder / (std::string(replaced_prefix) + stamp + "-XXXXXX");
    if (::mkdtemp(aside.data()) == nullptr) return io::system_error("create", aside);
    TRY(move_entries(old_names, folder, aside));
  }
  TRY(move_entries(new_names, staging, folder));
  abandon_staging(folder);
  return Path(aside);
}

std::vector<std::string> replaced_in(const Path& folder) {
  std::vector<std::string> paths;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(folder, failure), end; !failure && entry != end;
       entry.increment(failure))
    if (entry->path().filename().string().starts_with(replaced_prefix)) paths.push_back(entry->path());
  std::ranges::sort(paths);
  return paths;
}

Status hand_to_owner(const Path& folder) {
  struct stat about{};
  if (::stat(folder.c_str(), &about) != 0) return io::system_error("open", folder);
  if (::geteuid() != 0 || about.st_uid == 0) return Ok{};
  std::error_code failure;
  for (std::filesystem::recursive_directory_iterator entry(folder, failure), end; !failure && entry != end;
       entry.increment(failure))
    if (::lchown(entry->path().c_str(), about.st_uid, about.st_gid) != 0)
      return io::system_error("change the owner of", entry->path());
  return failure ? Status(Error{Code::io, "list " + folder.string() + ": " + failure.message()}) : Ok{};
}

}  // namespace edgelog::backup
