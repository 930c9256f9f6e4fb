#include "edge-agent/adapters/storage.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

namespace edgelog::agent {
namespace {

using StoragePath = std::filesystem::path;

struct Mount {
  std::string numbers, type, source, options;  // "179:2", "ext4", "/dev/mmcblk0p2", "rw"
};

// The kernel writes a space in a path as \040.
std::string unescape_mount_path(std::string path) {
  for (std::size_t at = 0; (at = path.find("\\040", at)) != std::string::npos;) path.replace(at, 4, " ");
  return path;
}

// proc_pid_mountinfo(5). Of several mounts at one place, the last hides the others. Empty: there is no such folder.
Mount mount_of(const StoragePath& given, const StoragePath& root) {
  std::error_code error;
  const StoragePath folder = std::filesystem::canonical(given, error);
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
    fields >> mount.type >> mount.source >> mount.options;
    const StoragePath at = unescape_mount_path(place);
    const bool holds = std::mismatch(at.begin(), at.end(), folder.begin(), folder.end()).first == at.end();
    if (!holds || place.size() < longest) continue;
    longest = place.size();
    best = std::move(mount);
  }
  return best;
}

// Where an overlay writes. A container cannot see that folder.
StoragePath upper_folder(const Mount& overlay) {
  constexpr std::string_view key = "upperdir=";
  std::istringstream options(overlay.options);
  for (std::string option; std::getline(options, option, ',');)
    if (option.starts_with(key)) return unescape_mount_path(option.substr(key.size()));
  return {};
}

std::vector<StoragePath> folder_entries(const StoragePath& folder) {
  std::vector<StoragePath> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    entries.push_back(at->path());
  return entries;
}

bool is_card(const StoragePath& device) { return device.filename().string().starts_with("mmcblk"); }

// `link`: to a block device in sysfs. A device that is made of others lists them as its slaves. Nothing: there is no
// such device, or a file stands in for it.
std::optional<bool> leads_to_card(const StoragePath& link, int depth = 0) {
  constexpr int depth_max = 8;
  std::error_code error;
  const StoragePath device = std::filesystem::canonical(link, error);
  if (error || depth > depth_max || device.filename().string().starts_with("loop")) return std::nullopt;
  if (is_card(device)) return true;
  for (const StoragePath& slave : folder_entries(device / "slaves"))
    if (const auto found = leads_to_card(slave, depth + 1); found.value_or(true)) return found;
  return false;
}

// Only hardware has the link `device`. An empty drive has no size, and a boot ROM holds no data.
bool has_only_cards(const StoragePath& root) {
  bool has_card = false;
  for (const StoragePath& disk : folder_entries(root / "sys/block")) {
    std::error_code error;
    std::int64_t sectors = 0;
    std::ifstream(disk / "size") >> sectors;
    if (sectors == 0 || !std::filesystem::exists(disk / "device", error)) continue;
    if (!is_card(disk) && !disk.filename().string().starts_with("mtdblock")) return false;
    has_card = has_card || is_card(disk);
  }
  return has_card;
}

// The numbers also find the card behind "/dev/root". Btrfs, ZFS and a container's overlay have numbers of their own, so
// for them the machine's disks decide.
bool is_flash_mount(const Mount& mount, const StoragePath& root) {
  if (mount.source.starts_with("/dev/mmcblk") || mount.type == "ubifs" || mount.type == "jffs2") return true;
  const auto found = mount.numbers.empty() ? std::nullopt : leads_to_card(root / "sys/dev/block" / mount.numbers);
  return found ? *found : has_only_cards(root);
}

bool is_memory_mount(const Mount& mount) {
  return mount.type == "tmpfs" || mount.type == "ramfs" || mount.type == "devtmpfs" || mount.type == "rootfs" ||
         mount.source.starts_with("/dev/ram") || mount.source.starts_with("/dev/zram");
}

// An overlay has the size of what it writes to. A tmpfs usually has half of the memory, and hardly any disk is so
// small.
bool has_size_of_tmpfs(const StoragePath& folder, const StoragePath& root) {
  std::string name;
  std::uintmax_t memory_kib = 0;
  std::ifstream(root / "proc/meminfo") >> name >> memory_kib;
  std::error_code error;
  const std::uintmax_t kib = std::filesystem::space(folder, error).capacity / 1024;
  return !error && kib <= memory_kib / 100 * 51;
}

}  // namespace

Medium medium_of(const std::filesystem::path& folder, const std::filesystem::path& root) {
  Mount mount = mount_of(folder, root);
  if (mount.type == "overlay") {
    mount = mount_of(upper_folder(mount), root);
    const bool is_hidden = mount.type.empty() || mount.type == "overlay";
    if (is_hidden ? has_size_of_tmpfs(folder, root) : is_memory_mount(mount)) return Medium::memory_overlay;
  }
  if (is_memory_mount(mount)) return Medium::memory;
  return is_flash_mount(mount, root) ? Medium::flash : Medium::disk;
}

std::optional<std::int64_t> usable_bytes(const std::filesystem::path& folder) {
  std::error_code error;
  std::uintmax_t bytes = std::filesystem::space(folder, error).available;
  if (error) return std::nullopt;
  for (const StoragePath& file : folder_entries(folder))
    if (const std::uintmax_t size = std::filesystem::file_size(file, error); !error) bytes += size;
  return static_cast<std::int64_t>(bytes);
}

std::optional<std::int64_t> bytes_written_by_process() {
  std::ifstream counters("/proc/self/io");
  std::string name;
  for (std::int64_t value = 0; counters >> name >> value;)
    if (name == "write_bytes:") return value;
  return std::nullopt;
}

}  // namespace edgelog::agent
