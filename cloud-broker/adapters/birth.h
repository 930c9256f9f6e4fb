#pragma once
// Tells a data directory from its copies, by what the file system knows about the lock file and no archive can keep.
#include <string>

#include "cloud-broker/partition/store.h"

namespace edgelog::broker {

Birth birth_of(const std::string& data_directory);

}  // namespace edgelog::broker
