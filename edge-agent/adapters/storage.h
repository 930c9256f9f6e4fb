#pragma once
// What Linux says about the storage under the agent.
#include <cstdint>
#include <filesystem>
#include <optional>

namespace edgelog::agent {

enum class Medium : std::uint8_t {
  disk,
  flash,           // an SD card, eMMC or raw flash; a card in a USB reader looks like any other disk
  memory,          // a tmpfs or a RAM disk
  memory_overlay,  // a read-only file system whose changes are kept in memory
};

// What an existing folder lies on, also through LUKS, LVM, RAID and overlays. Tests give another `root` for /proc and
// /sys.
Medium medium_of(const std::filesystem::path& folder, const std::filesystem::path& root = "/");

// What the agent could use of the disk under `folder`: its free space, and the files in that folder.
std::optional<std::int64_t> usable_bytes(const std::filesystem::path& folder);

// What this process has made the kernel write to storage, without the file system's own journal. Nothing: the kernel
// does not count it.
std::optional<std::int64_t> bytes_written_by_process();

}  // namespace edgelog::agent
