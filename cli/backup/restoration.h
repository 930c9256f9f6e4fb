#pragma once
// The steps of a restore on this machine. check() changes nothing; carry_out() first builds the new content beside the
// old, and only then exchanges them.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/inventory.h"
#include "cli/backup/server_files.h"

namespace edgelog::backup {

struct RestoreOptions {
  std::string file;  // empty: only set the log aside, so that this broker copies a restored one
  Path root;
  Path data;  // empty: as in broker.toml
  std::optional<NodeId> node;
  bool take_over = false;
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
  bool restores_settings() const { return !files_.folders().empty(); }

  // No broker may run on the data directory. Returns what went back, in sentences.
  Result<std::vector<std::string>> carry_out();

 private:
  Status read_file();
  Status find_place();
  Status check_room() const;
  Status stage();
  Status build_log(const Path& staging);
  Status swap_in();
  std::vector<Path> folders() const;

  RestoreOptions options_;
  const Progress progress_;
  Heading heading_;
  ServerFiles files_;
  std::int64_t file_bytes_ = 0;
  std::vector<std::string> occupied_, report_;
  std::optional<Inventory> replaced_;
};

}  // namespace edgelog::backup
