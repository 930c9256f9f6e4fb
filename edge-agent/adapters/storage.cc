#include "edge-agent/adapters/storage.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>

namespace edgelog::agent {
namespace {

struct Mount {
  std::string numbers, source;  // "179:2", "/dev/mmcblk0p2"
};

// The kernel writes a space in a path as \040.
std::string unescape_mount_path(std::string path) {
  for (std::size_t at = 0; (at = path.find("\\040", at)) != std::string::npos;) path.replace(at, 4, " ");
  return path;
}

// proc_pid_mountinfo(5). Of several mounts at one place, the last hides the others.
Mount mount_of(const std::filesystem::path& folder, const std::filesystem::path& root) {
  Mount best;
  std::size_t longest = 0;
  std::ifstream table(root / "proc/self/mountinfo");
  for (std::string line; std::getline(table, line);) {
    std::istringstream fields(line);
    std::string skipped, place;
    Mount mount;
    fields >> skipped >> skipped >> mount.numbers >> skipped >> place;
    while (fields >> skipped && skipped != "-") {
    }
    fields >> skipped >> mount.source;
    const std::filesystem::path at = unescape_mount_path(place);
    const bool holds = std::mismatch(at.begin(), at.end(), folder.begin(), folder.end()).first == at.end();
    if (!holds || place.size() < longest) continue;
    longest = place.size();
    best = std::move(mount);
  }
  return best;
}

// `link`: to a block device in sysfs. A device that is made of others lists them as its slaves.
bool is_flash_device(const std::filesystem::path& link, int depth = 0) {
  constexpr int depth_max = 8;
  std::error_code error;
  const std::filesystem::path device = std::filesystem::canonical(link, error);
  if (error || depth > depth_max) return false;
  if (device.filename().string().starts_with("mmcblk")) return true;
  for (std::filesystem::directory_iterator at(device / "slaves", error), end; !error && at != end; at.increment(error))
    if (is_flash_device(at->path(), depth + 1)) return true;
  return false;
}

}  // namespace

// The numbers also find the card behind "/dev/root". Btrfs has numbers of its own, so only its source tells.
bool is_on_flash(const std::filesystem::path& folder, const std::filesystem::path& root) {
  std::error_code error;
  const Mount mount = mount_of(std::filesystem::canonical(folder, error), root);
  return mount.source.starts_with("/dev/mmcblk") || is_flash_device(root / "sys/dev/block" / mount.numbers);
}

std::optional<std::int64_t> bytes_written_by_process() {
  std::ifstream counters("/proc/self/io");
  std::string name;
  for (std::int64_t value = 0; counters >> name >> value;)
    if (name == "write_bytes:") return value;
  return std::nullopt;
}

}  // namespace edgelog::agent
