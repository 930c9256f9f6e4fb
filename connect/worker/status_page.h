#pragma once
// What the status page and /status say of all connectors. Any thread.
#include <string>

#include "connect/worker/connectors.h"

namespace edgelog::connect {

std::string status_html(const Connectors& connectors);
// `worker` is the name under which this worker announces itself.
// A connector of the pipeline that this worker cannot start.
struct StoppedConnector {
  std::string kind, name, reason;
};
std::string status_json(const Connectors& connectors, const std::vector<StoppedConnector>& stopped,
                        const std::string& worker);

}  // namespace edgelog::connect
