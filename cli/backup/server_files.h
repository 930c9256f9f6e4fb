#pragma once
// What a server keeps beside its log: settings, passwords, the CAs and the register of sites.
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/backup/archive_file.h"
#include "cli/backup/folders.h"

namespace edgelog::backup {

inline constexpr const char* settings_folder = "etc/edgelog";
inline constexpr const char* broker_settings = "etc/edgelog/broker.toml";

using VisitFile = std::function<Status(const ServerFile&)>;
// Visits those that exist under `root`, and returns their top folders.
Result<std::vector<std::string>> visit_server_files(const Path& root, const VisitFile& visit);

// For each file with secrets, a short hash of each of its lines.
using SecretMarks = std::map<std::string, std::set<std::string>>;

// The files of a backup or a server, in memory.
class ServerFiles {
 public:
  // Refuses a path outside a server's folders, and one that would be written through a link.
  Status add(const ServerFile& file);
  const std::vector<std::string>& folders() const { return folders_; }
  std::string text(const std::string& path) const;  // empty if there is no such file
  void set_text(const std::string& path, std::string content) { entries_.at(path).content = std::move(content); }
  // Whether a restore replaces the folder in which that path lies.
  bool covers(const std::string& path) const;
  std::vector<std::string> settings_files() const;  // sorted
  // The lines of the register that say who may connect.
  std::vector<std::string> lines_of_sites() const;
  SecretMarks secret_marks() const;

  struct Sites {
    std::vector<std::string> revoked_since;  // after the backup, as far as this machine knows
    bool merged = false;                     // a later register was taken over
    bool has_newer_ca = false;               // and so was its CA
  };
  // Adds what the register under `root` has learned since, if it is of the same CA or a related one, and keeps the
  // newest CA. A restore must not let a revoked site or a replaced key back in. `recorded` has further lines.
  Sites merge_register(const Path& root, const std::string& recorded);

  struct Secrets {
    std::set<std::string> present;  // the files for which this machine has decided
    std::int64_t kept = 0;          // how many of them differ from the backup
    std::vector<std::string> renewed, stale;
  };
  // Keeps each password, token and key that `root` has, and backup.toml with its keys, unless that file has been
  // untouched since before `since`. A token that the present settings no longer name gets a new value.
  Secrets keep_later_secrets(const Path& root, WallMillis since);
  // Voids the other secrets that `recorded` lacks. Those that only setup or the operator can replace are `stale`, and
  // are listed in a file for setup.
  void revoke_secrets(const SecretMarks& recorded, Secrets& secrets);
  // Adds the file that keeps workers from starting their work (common/worker/pause.h), with further lines.
  void pause_workers(const std::string& lines);

  // Returns warnings. Afterwards swap_in_staged() puts each of folders() in its place.
  Result<std::vector<std::string>> stage(const Path& root) const;

 private:
  Sites keep_newest_ca(const std::string& present);
  std::vector<std::string> settings_with_secret(const std::string& path) const;
  // Whether a setting for which `is_meant(file, line)` holds names it.
  bool is_named(const std::string& path, bool (*is_meant)(const Path&, std::string_view)) const;
  void add_setting_file(const std::string& name, std::string content);

  struct Entry {
    ServerFile file;  // without its content
    std::string content;
  };
  std::map<std::string, Entry> entries_;
  std::vector<std::string> folders_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::backup
