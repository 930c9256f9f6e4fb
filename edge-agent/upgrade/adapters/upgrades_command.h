#pragma once
// `edgelog-agent upgrades [on|off]`: whether this site takes new versions from its servers, and whose.

namespace edgelog::upgrade {

// `argv[0]` is "upgrades". `compiled` is this program's version. Returns the exit code.
int run_upgrades_command(int argc, const char* const* argv, const char* compiled);

}  // namespace edgelog::upgrade
