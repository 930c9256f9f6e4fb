#pragma once
// The files of one version of the agent, and the digest that a release is signed by (docs/internals/formats.md,
// "Upgrades"). An archive, a download and a folder that hold the same files have the same digest. Any thread.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::release {

inline constexpr std::size_t tree_files_max = 10'000;
inline constexpr std::int64_t tree_bytes_max = 256 << 20, tree_file_bytes_max = 64 << 20;

struct TreeFile {
  bool executable = false;
  std::string content;
  bool operator==(const TreeFile&) const = default;
};
using Tree = std::map<std::string, TreeFile>;  // by path, such as bin/edgelog-agent

// Whether it stays within its folder, and has at most 255 printable characters of ASCII.
bool is_tree_path(std::string_view path);

struct TreeDigest {
  std::string sha256;      // in hexadecimal
  std::int64_t bytes = 0;  // of all files
  bool operator==(const TreeDigest&) const = default;
};
TreeDigest digest_of(const Tree& tree);
// It holds one file in memory at a time. Code::corrupt: the folder has a link or a device, or breaks a limit.
Result<TreeDigest> digest_of_folder(const std::string& folder);

// The paths of a folder's files, and whether each is executable. It fails as digest_of_folder() does.
Result<std::map<std::string, bool>> list_folder(const std::string& folder);

}  // namespace edgelog::release
