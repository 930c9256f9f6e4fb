#pragma once
// The steps of a restore on this machine. check() changes nothing; carry_out() first builds the new content beside the
// old, and only then exchanges them.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/bucket_restore.h"
#include "cli/backup/inventory.h"
#include "cli/backup/remote_settings.h"
#include "cli/backup/server_files.h"

namespace edgelog::backup {

struct RestoreOptions {
  std::string file;
  Path root;
  Path data;  // empty: as in broker.toml
  std::optional<NodeId> node;
  bool take_over = false;
  RemoteFlags remote = {};       // Without a file, its "url" names the bucket to restore from.
  std::string generation = {};   // In that bucket.
  bool without_history = false;  // A file's tiered topics do without the bucket.

  bool from_bucket() const { return file.empty() && remote.contains("url"); }
  // It only sets the log aside, so that this broker copies a restored one.
  bool joins() const { return file.empty() && !from_bucket(); }
};

class Restoration {
 public:
  using Progress = std::function<void(std::string_view doing, std::int64_t bytes, std::int64_t total)>;
  Restoration(RestoreOptions options, Progress progress)
      : options_(std::move(options)), progress_(std::move(progress)) {}

  Status check();
  // After check(): the folders whose content would be replaced.
  const std::vector<std::string>& occupied() const { return occupied_; }
  const Heading& heading() const { return heading_; }
  bool uses_bucket() const { return bucket_ && !options_.without_history; }
  bool restores_settings() const { return !files_.folders().empty(); }

  // No broker may run on the data directory. Returns what went back, in sentences.
  Result<std::vector<std::string>> carry_out();

 private:
  Status read_file();
  Status find_bucket();
  Status find_place();
  Status replay_file(LogBuilder& builder);
  Status check_room() const;
  Status stage();
  Status build_log(const Path& staging);
  Status swap_in();
  std::vector<Path> folders() const;

  RestoreOptions options_;
  const Progress progress_;
  Heading heading_;
  ServerFiles files_;
  Outline outline_;
  RemoteSettings remote_;
  std::unique_ptr<BucketRestore> bucket_;  // Null unless the cluster had tiered topics.
  std::int64_t file_bytes_ = 0;
  std::vector<std::string> occupied_, report_;
  std::optional<Inventory> replaced_;
};

}  // namespace edgelog::backup
