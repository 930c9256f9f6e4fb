#include "cli/commands/revoked.h"

#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup/revocations.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

// Only whoever owns these settings can read the server's files. And nobody else may choose where this command writes.
bool has_own_backup_settings(const backup::Path& root) {
  struct stat about{};
  return ::stat((root / backup::settings_folder / "backup.toml").c_str(), &about) == 0 && about.st_uid == ::geteuid();
}

// The root of the server on this machine whose broker holds the cluster's log. It is empty if there is none.
backup::Path root_of_server(Cluster& cluster) {
  if (has_own_backup_settings("/")) return "/";
  std::vector<Topic> no_topics;
  const std::vector<Node> nodes = cluster.brokers().size() == 1 ? add_sizes(cluster, no_topics) : std::vector<Node>();
  if (nodes.empty()) return {};
  for (backup::Path root = nodes[0].directory; root.has_relative_path(); root = root.parent_path())
    if (has_own_backup_settings(root)) return root;
  return {};
}

}  // namespace

void record_revocations(Cluster& cluster, const std::string& root) {
  if (const Status recorded = backup::update_revocations(cluster, root); !recorded)
    tell(
        printable("edgelog: warning: a recovery from the nightly backups would undo the latest changes of users and "
                  "sites, which cannot be recorded there: " +
                  recorded.error().what));
}

void record_revocations(Cluster& cluster) {
  if (const backup::Path root = root_of_server(cluster); !root.empty()) record_revocations(cluster, root);
}

}  // namespace edgelog::ops::cli
