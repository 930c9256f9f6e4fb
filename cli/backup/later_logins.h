#pragma once
// A restore keeps what has happened to users since the backup, so that nothing revoked comes back.
// docs/internals/decisions/backup.md has the reasons.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/present_log.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::backup {

// False if `present` is another installation, or a spare machine that gets a newer backup of the real server.
bool is_of_same_server(const PresentLog& present, const Path& data, const restore::Plan& plan, bool is_paused);

// This machine's passwords, rights and secret files count if they were set at this time or later. Nothing: it is
// another installation, or was not in service when the backup was made. `data` is the directory of `present`.
std::optional<WallMillis> start_of_later_logins(const PresentLog& present, const Path& data, const restore::Plan& plan,
                                                bool is_paused);

// Takes out of the plan each password and right that `present` lacks, and adds its later ones. Returns the report.
std::vector<std::string> keep_later_logins(restore::Plan& plan, const Inventory& present, WallMillis since);

// The same by Revocations::logins, for the users that the plan has. One whose password has changed is left without.
std::vector<std::string> keep_recorded_logins(restore::Plan& plan, const std::map<Buffer, std::string>& recorded);

// Each user's passwords and rights, as the metadata encodes them.
using UserRecords = std::map<std::string, std::map<Buffer, Buffer>>;
UserRecords users_in(const restore::Plan& plan);

// Tells the next restore how new the users of the log in `staging` are.
Status note_age_of_logins(const Path& staging, const Path& data, const restore::Plan& plan,
                          std::optional<WallMillis> kept_since);

}  // namespace edgelog::backup
