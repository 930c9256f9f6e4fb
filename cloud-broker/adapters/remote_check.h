#pragma once
// What --check-config does with the settings under [remote].
#include <string>

#include "common/bucket/open.h"

namespace edgelog::broker {

// Puts, reads, lists and removes one small object. It succeeds at once if no bucket is configured.
Status check_remote(const bucket::Settings& settings, const std::string& data_directory);

}  // namespace edgelog::broker
