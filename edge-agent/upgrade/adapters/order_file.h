#pragma once
// The file `order`: the newest upgrade order that the site has taken, and what the agent has made of it.
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fleet/upgrade.h"

namespace edgelog::upgrade {

struct TakenOrder {
  std::string signed_text;
  fleet::UpgradeOrder order;
  std::string refusal = {};
  std::int64_t restarts = 0;  // how often its download has started over
  std::string unfit_base =
      {};  // the digest of files to which a difference could not be applied, in this or a former order
};

// Nothing if there is none that can be read.
std::optional<TakenOrder> read_order(const std::string& path);
Status write_order(const std::string& path, const TakenOrder& taken);

}  // namespace edgelog::upgrade
