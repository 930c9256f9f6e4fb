#include "ops/adapters/machine.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include "common/io/child.h"
#include "common/io/command.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops {
namespace {

Error system_error(std::string_view action, const std::string& path) {
  const Code code = errno == EEXIST ? Code::exists : errno == ENOENT ? Code::not_found : Code::io;
  return {code, fmt::format("{} {}: {}", action, path, std::strerror(errno))};
}

// Who runs `sudo edgelog` in a folder of their own expects to read what it writes there.
bool give_to_sudo_user(int file, const std::string& path) {
  const char* const user = std::getenv("SUDO_UID");
  const std::filesystem::path parent = std::filesystem::path(path).parent_path();
  struct stat folder{};
  if (::geteuid() != 0 || user == nullptr || ::stat(parent.empty() ? "." : parent.c_str(), &folder) != 0) return true;
  return std::to_string(folder.st_uid) != user || ::fchown(file, folder.st_uid, folder.st_gid) == 0;
}

// Empty without systemd, without that service, or if it names no user.
std::string user_of(std::string_view service) {
  const std::string command = fmt::format("systemctl show --value --property User {} 2>/dev/null", service);
  const auto user = io::output_of_command(command);
  return user ? user->substr(0, user->find('\n')) : "";
}

}  // namespace

Result<std::string> become_user_of(std::string_view service) {
  const std::string name = ::geteuid() == 0 ? user_of(service) : "";
  const passwd* const user = name.empty() ? nullptr : ::getpwnam(name.c_str());
  if (user == nullptr || user->pw_uid == 0) return std::string();
  const uid_t id = user->pw_uid;
  const gid_t group = user->pw_gid;
  if (::initgroups(name.c_str(), group) != 0 || ::setgid(group) != 0 || ::setuid(id) != 0)
    return system_error("become user", name);
  return name;
}

Status create_secret_file(const std::string& path, std::string_view secret) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (file < 0) return system_error("create", path);
  const std::string line = fmt::format("{}\n", secret);
  Status status = Ok{};
  if (!give_to_sudo_user(file, path) || ::write(file, line.data(), line.size()) != std::ssize(line) ||
      ::fsync(file) != 0) {
    status = system_error("write", path);
    ::unlink(path.c_str());
  }
  ::close(file);
  return status;
}

std::optional<int> continue_in_child() {
  const auto child = io::fork_process();
  if (!child) {
    tell(child.error().what);
    return 1;
  }
  if (*child == 0) return std::nullopt;
  return io::wait_for_exit(*child);
}

Error hand_over(std::string_view program, std::vector<std::string> arguments) {
  std::error_code ignored;
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe", ignored);
  ::setenv("EDGELOG_PROGRAM", self.c_str(), 1);
  const std::filesystem::path folder = self.parent_path();
  std::vector<std::filesystem::path> places{folder / program, folder / "../libexec/edgelog" / program};
  if (program == "edgelog-setup") places.push_back(folder / "../../../setup/main.py");  // in a source tree
  const auto found = std::ranges::find_if(places, [&](const auto& path) { return exists(path, ignored); });
  arguments.insert(arguments.begin(),
                   found == places.end() ? std::string(program) : found->lexically_normal().string());
  return io::replace_process(std::move(arguments));
}

}  // namespace edgelog::ops
