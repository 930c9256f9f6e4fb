#pragma once
// Replaces what a folder holds, and keeps the old content. All of it happens inside the folder, which may be a mount
// point.
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::backup {

using Path = std::filesystem::path;

// Absolute, without links and without a final slash. It need not exist.
Path real_path(const Path& path);
// Also true for the same folder, and where a link or a mount gives it a second name.
bool lies_within(const Path& inner, const Path& outer);

Status sync_folder(const Path& folder);
// The names in a folder, sorted, without those that a restore made. A missing folder has none.
Result<std::vector<std::string>> content_of(const Path& folder);

// Creates the folder if it is missing, and in it an empty private one for the new content.
Result<Path> begin_staging(const Path& folder);
void abandon_staging(const Path& folder);
// Whether an interrupted restore has left its staging folder there.
bool has_staging(const Path& folder);
// Moves the content to FOLDER/replaced-STAMP and the staged content into its place. The entry `keystone` goes first and
// comes last, so a program that needs it never starts on a mixture. Returns where the old content is, if there was any.
Result<Path> swap_in_staged(const Path& folder, const std::string& stamp, const std::string& keystone);
// The paths of such old contents in a folder, sorted. One that cannot be read has none.
std::vector<std::string> replaced_in(const Path& folder);

// Gives a folder's owner everything in it.
Status hand_to_owner(const Path& folder);

}  // namespace edgelog::backup
