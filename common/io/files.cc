#include "common/io/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/io/descriptor.h"

namespace edgelog::io {
namespace {

constexpr std::size_t file_bytes_max = 64 << 20;

Status sync_parent(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  const OwnedDescriptor folder(::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsync(folder.get()) != 0) return system_error("sync the folder of", path);
  return Ok{};
}

}  // namespace

Error system_error(std::string_view what, const std::string& path) {
  const int reason = errno;
  return {reason == ENOENT ? Code::not_found : Code::io,
          fmt::format("{} {}: {}{}", what, path, std::strerror(reason),
                      reason == EACCES ? "; check its owner, or use sudo" : "")};
}

Result<std::string> read_file(const std::string& path) {
  const OwnedDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return system_error("open", path);
  std::string text;
  std::array<char, 8 << 10> piece{};
  while (text.size() <= file_bytes_max) {
    const ssize_t size = ::read(file.get(), piece.data(), piece.size());
    if (size < 0) return system_error("read", path);
    if (size == 0) return text;
    text.append(piece.data(), static_cast<std::size_t>(size));
  }
  return Error{Code::full, fmt::format("read {}: expected at most {} bytes", path, file_bytes_max)};
}

bool file_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

Status write_all(int descriptor, std::string_view text, const std::string& path) {
  while (!text.empty()) {
    const ssize_t size = ::write(descriptor, text.data(), text.size());
    if (size < 0) return system_error("write", path);
    text.remove_prefix(static_cast<std::size_t>(size));
  }
  return Ok{};
}

Status replace_file(const std::string& path, std::string_view text, mode_t mode) {
  const std::string draft = path + ".new";
  ::unlink(draft.c_str());
  const OwnedDescriptor file(::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (!file || ::fchmod(file.get(), mode) != 0) return system_error("create", draft);
  TRY(write_all(file.get(), text, draft));
  if (::fsync(file.get()) != 0) return system_error("sync", draft);
  if (::rename(draft.c_str(), path.c_str()) != 0) return system_error("replace", path);
  return sync_parent(path);
}

Status make_folder(const std::string& path, mode_t mode) {
  if (file_exists(path)) return Ok{};
  const std::string whole = path.substr(0, path.find_last_not_of('/') + 1);
  if (const std::string parent = std::filesystem::path(whole).parent_path(); !parent.empty() && parent != whole)
    TRY(make_folder(parent, 0755));
  if (::mkdir(whole.c_str(), mode) != 0 && errno != EEXIST) return system_error("create", whole);
  return sync_parent(whole);
}

Status become(uid_t user, gid_t group) {
  int at_parents_end = 0;  // the kernel forgets this signal when the user changes
  ::prctl(PR_GET_PDEATHSIG, &at_parents_end);
  if (::setgroups(0, nullptr) != 0 || ::setgid(group) != 0 || ::setuid(user) != 0)
    return system_error("become user", std::to_string(user));
  ::prctl(PR_SET_PDEATHSIG, at_parents_end);
  return Ok{};
}

Status become_owner_of(const std::string& folder) {
  struct stat found{};
  if (::geteuid() != 0 || ::stat(folder.c_str(), &found) != 0 || found.st_uid == 0) return Ok{};
  return become(found.st_uid, found.st_gid);
}

}  // namespace edgelog::io
