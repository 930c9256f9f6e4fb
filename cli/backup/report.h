#pragma once
// The sentences with which a restore says what went back. Pure.
#include <string>
#include <vector>

#include "cli/backup/later_logins.h"
#include "cli/backup/server_files.h"
#include "cloud-broker/restore/drivers/rollbacks.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::backup {

std::string users_line(const UserRecords& restored);
// That line, and how they differ from those of the log that was there before. `replaced` is null if it is unknown.
std::vector<std::string> user_lines(const UserRecords& restored, const UserRecords* replaced);
// Names the offsets that the bucket cannot give, and why.
std::vector<std::string> loss_lines(const restore::Plan& plan);
std::vector<std::string> rollback_lines(const restore::Rollbacks& rollbacks);
std::string revocation_line(const ServerFiles::Sites& sites);

}  // namespace edgelog::backup
