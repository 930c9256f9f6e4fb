#pragma once
// Where a backup goes, and under which rules. The keys in backup.toml encrypt every backup, and its folder has all of
// that file's rules, whoever writes to it.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/series.h"

namespace edgelog::backup {

inline constexpr std::int64_t backups_kept_max = 10'000;

// What the command line says.
struct Request {
  std::optional<std::string> target = {};
  std::optional<std::int64_t> keep = {};
  std::vector<std::string> recipients = {};
};

struct Destination {
  enum class Kind : std::uint8_t { file, series, nightly_series };

  Kind kind = Kind::nightly_series;
  Path target = {};
  Kept kept = {};
  std::vector<std::string> recipients = {};
  // Without the keys that one run adds, since other keys mean a new copy of the whole lake.
  std::vector<std::string> lake_recipients = {};

  bool is_series() const { return kind != Kind::file; }
  Path folder() const { return is_series() ? target : target.parent_path(); }
};

bool has_nightly_backups(const Path& root);
// True from a restore until its take-over.
bool is_paused(const Path& root);

// In the nightly folder, a request can keep more files and add keys, but take nothing away.
Result<Destination> find_destination(const Path& root, const Request& request);

// Fails if the folder's disk is absent: /etc/fstab names it, or an earlier call found the folder on a disk of its own.
Status check_mounted(const Path& root, const Path& folder);

}  // namespace edgelog::backup
