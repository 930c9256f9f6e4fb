#pragma once
// What a server keeps beside its log: settings, passwords, the CAs and the register of sites.
#include <map>
#include <string>
#include <vector>

#include "cli/backup/archive_file.h"
#include "cli/backup/folders.h"

namespace edgelog::backup {

inline constexpr const char* settings_folder = "etc/edgelog";
inline constexpr const char* broker_settings = "etc/edgelog/broker.toml";

// Adds those that exist under `root`, and returns their top folders.
Result<std::vector<std::string>> add_server_files(const Path& root, ArchiveWriter& archive);

// The files of a backup, in memory.
class ServerFiles {
 public:
  // Refuses a path outside a server's folders, and one that would be written through a link.
  Status add(const ServerFile& file);
  const std::vector<std::string>& folders() const { return folders_; }
  std::string text(const std::string& path) const;  // empty if there is no such file

  struct Sites {
    std::vector<std::string> revoked_since;  // after the backup, as far as this machine knows
    bool merged = false;                     // this machine's register was taken over
    bool has_newer_ca = false;               // and so was its CA
  };
  // Adds what the register under `root` has learned since, if it is of the same CA or a related one, and keeps the
  // newest CA. A restore must not let a revoked site or a replaced key back in.
  Sites merge_register(const Path& root);
  // Keeps each password, token and key under `root` that was written at `since` or later, and backup.toml with its
  // keys. A token that the present settings no longer name gets a new value. Returns how many files differ then.
  std::size_t keep_later_secrets(const Path& root, WallMillis since);
  // Adds the file that keeps workers from starting their work (common/worker/pause.h), with further lines.
  void pause_workers(const std::string& lines);

  // Returns warnings. Afterwards swap_in_staged() puts each of folders() in its place.
  Result<std::vector<std::string>> stage(const Path& root) const;

 private:
  Sites keep_newest_ca(const std::string& present);
  std::vector<std::string> settings_with_secret(const std::string& path) const;

  struct Entry {
    ServerFile file;  // without its content
    std::string content;
  };
  std::map<std::string, Entry> entries_;
  std::vector<std::string> folders_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::backup
