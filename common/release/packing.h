#pragma once
// A download: the bytes from which a site makes the files of a release (docs/internals/formats.md, "Upgrades"). A
// difference holds only the files that have changed, each compressed against the one that the site has. Any thread.
#include <string>
#include <string_view>

#include "common/release/tree.h"

namespace edgelog::release {

// With an empty base, the download holds everything. A difference takes about a second for each changed megabyte.
std::string pack(const Tree& tree, const Tree& base = {});

// Both fail with Code::corrupt unless the result has the digest `expected`, and never make more than its bytes.
Result<Tree> unpack(std::string_view download, const Tree& base, const TreeDigest& expected);

struct UnpackPaths {
  std::string download;  // empty: nothing differs, so the base is copied
  std::string base;      // the folder that a difference is taken from; otherwise empty
  std::string target;    // must not exist; after an error, the caller removes what is there
};
// The files are durable when it returns. It takes seconds, and holds at most two files in memory.
Status unpack_to_folder(const UnpackPaths& paths, const TreeDigest& expected);

}  // namespace edgelog::release
