#pragma once
// What Linux says about the storage under the agent.
#include <cstdint>
#include <filesystem>
#include <optional>

namespace edgelog::agent {

// Whether an existing folder lies on an SD card or eMMC, also through LUKS, LVM or RAID. A card in a USB reader looks
// like any other disk. Tests give another `root` for /proc and /sys.
bool is_on_flash(const std::filesystem::path& folder, const std::filesystem::path& root = "/");

// What this process has made the kernel write to storage, without the file system's own journal. Nothing: the kernel
// does not count it.
std::optional<std::int64_t> bytes_written_by_process();

}  // namespace edgelog::agent
