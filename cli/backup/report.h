#pragma once
// The sentences with which a restore says what went back. Pure.
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/present_log.h"
#include "cli/backup/server_files.h"
#include "cloud-broker/restore/drivers/rollbacks.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::backup {

// `replaced` is the log that was there before, if it could be read.
std::vector<std::string> user_lines(const Inventory& restored, const std::optional<Inventory>& replaced);
// Names the offsets that the bucket cannot give, and why.
std::vector<std::string> loss_lines(const restore::Plan& plan);
std::vector<std::string> rollback_lines(const restore::Rollbacks& rollbacks);
std::string revocation_line(const ServerFiles::Sites& sites);

}  // namespace edgelog::backup
