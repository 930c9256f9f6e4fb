#pragma once
// `edgelog-broker recover`: the way back when a cluster has lost more than it can repair. See docs/cluster.md.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/adapters/remote.h"
#include "common/base/ids.h"
#include "common/base/result.h"

namespace edgelog::broker {

enum class Recovery : unsigned char { show, together, alone };

// Removes `recover [together|alone]` from the command line. It is no setting, so that no file can repeat it by mistake.
std::optional<Recovery> take_recovery(std::vector<const char*>& arguments);

// Works on the data directory of a stopped broker, and reports to standard output.
Status recover(Recovery how, const std::string& directory, NodeId node, const RemoteConfig& remote);

}  // namespace edgelog::broker
