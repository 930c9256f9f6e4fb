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
std::vector<std::string> partition_lines(const Inventory& restored, const std::optional<Inventory>& replaced);
std::vector<std::string> user_lines(const Inventory& restored, const std::optional<Inventory>& replaced);
// What the bucket could not give, after the plan has been performed.
std::vector<std::string> loss_lines(const restore::Plan& plan, const restore::Rollbacks& rollbacks, bool has_file);
// The events of `replaced` that the plan does not have.
std::vector<restore::Events> replaced_events(const restore::Plan& plan, const Inventory& replaced);
std::string revocation_line(const ServerFiles::Sites& sites);

}  // namespace edgelog::backup
