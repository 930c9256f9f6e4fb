#pragma once
// Reads --from and --to for a command about sites. A time without an offset is in the zone of the named sites, or else
// in the one that all sites have. It is the machine's only while no site has a zone, and is refused where they differ.
#include "cli/commands/call.h"

namespace edgelog::ops::cli {

// As Call::time() for both flags. It connects if it needs a zone.
Status read_site_period(Call& call, const std::vector<std::string>& sites, std::int64_t& from_ms, std::int64_t& to_ms);

}  // namespace edgelog::ops::cli
