#pragma once
// edgelog watch: keeps the list of devices and sends alerts. Of several instances, one is active.

namespace edgelog::ops::watch {

// Both return the exit code. The first serves until SIGINT or SIGTERM.
int run_watch(int argc, const char* const* argv);
int run_alert_test(int argc, const char* const* argv);

}  // namespace edgelog::ops::watch
