#pragma once
// Where a restore finds the bucket: the command's flags, and for the rest the table [remote] of broker.toml.
#include <map>
#include <string>
#include <vector>

#include "cli/backup/server_files.h"
#include "common/bucket/open.h"

namespace edgelog::backup {

// By the names of the settings, such as "endpoint".
using RemoteFlags = std::map<std::string, std::string>;

struct RemoteSettings {
  bucket::Settings settings;
  std::vector<io::OwnedDescriptor> memory_files = {};  // They hold the keys and the CA that only the backup has yet.
};

// This server's broker.toml counts if it names a bucket, since its keys are the newer ones. Otherwise `saved` does.
Result<RemoteSettings> remote_settings(const RemoteFlags& flags, const Path& root, const ServerFiles& saved);

}  // namespace edgelog::backup
