#pragma once
// Who may log in now. A file beside each series of backups says so, and a restore on a new machine takes out of its
// backup whatever that file lacks (docs/internals/formats.md, "Backup"). The file holds no password.
#include <map>
#include <string>

#include "cli/backup/destination.h"
#include "cli/backup/server_files.h"
#include "common/base/ids.h"
#include "ops/kafka/cluster.h"

namespace edgelog::backup {

struct Revocations {
  WallMillis at{};
  NodeId node{};                         // whose `secrets` these are
  std::map<Buffer, std::string> logins;  // mark_of_login() of each password and right, by its key in the metadata
  std::string sites;                     // lines of the register
  SecretMarks secrets;
};

// Tells a password's record from that of any other password. It is empty for a right.
std::string mark_of_login(Bytes key, Bytes value);

Path revocations_file(const Path& folder, const std::string& cluster_id);
// Replaces the file in that series by the present state of the cluster, and of the server under `root`.
Status save_revocations(ops::Cluster& cluster, const Path& root, const Destination& series);
// The same for the nightly backups of that server, if anything has changed. It does nothing if there are none, or
// if its broker is of another cluster.
Status update_revocations(ops::Cluster& cluster, const Path& root);
// Code::not_found: there is no such file.
Result<Revocations> load_revocations(const Path& file, const std::string& identity);

}  // namespace edgelog::backup
