#pragma once
// Reads and durably replaces small files, such as keys and certificates, and becomes the user who owns them.
#include <sys/types.h>

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::io {

// "WHAT PATH: the text of errno"; Code::not_found for ENOENT, otherwise Code::io.
Error system_error(std::string_view what, const std::string& path);

// Up to 64 MiB.
Result<std::string> read_file(const std::string& path);
bool file_exists(const std::string& path);
Status write_all(int descriptor, std::string_view text, const std::string& path);
// Durable when it returns. A reader, or a crash, sees the old or the new content. One writer at a time.
Status replace_file(const std::string& path, std::string_view text, mode_t mode = 0600);
// With its parents. A folder that exists keeps its mode.
Status make_folder(const std::string& path, mode_t mode = 0700);

// Gives up root for good.
Status become(uid_t user, gid_t group);
// If this process is root and the folder is not, it becomes the folder's owner: the files that it writes there must be
// the owner's, and links that the owner planted must not be followed as root.
Status become_owner_of(const std::string& folder);

}  // namespace edgelog::io
