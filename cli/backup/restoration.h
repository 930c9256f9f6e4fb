#pragma once
// The steps of a restore on this machine. check() changes nothing; carry_out() first builds the new content beside the
// old, and only then exchanges them.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/lake_restore.h"
#include "cli/backup/later_erasures.h"
#include "cli/backup/lost_imports.h"
#include "cli/backup/present_log.h"
#include "cli/backup/remote_settings.h"
#include "cli/backup/revocations.h"
#include "cli/backup/server_files.h"
#include "cloud-broker/restore/drivers/bucket_objects.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::backup {

struct RestoreOptions {
  std::string file;
  Path root;
  Path data;  // empty: as in broker.toml
  std::optional<NodeId> node;
  restore::Choices choices = {};
  RemoteFlags remote = {};       // Without a file, its "url" names the bucket to restore from.
  std::string generation = {};   // In that bucket.
  bool without_history = false;  // A file's tiered topics do without the bucket.
  std::string identity = {};     // The file with the private key of an encrypted backup.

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
  const restore::Plan& plan() const { return plan_; }
  // After check() it is what the plan promises, and after carry_out() what has happened.
  const std::vector<restore::Balance>& balance() const { return balance_; }
  // Why the events of the present log cannot be counted. It is empty if they can, or there is no log.
  const std::string& uncounted() const { return uncounted_; }
  // Why the erasures since the backup cannot be kept. It is empty if they can, or none is recorded here.
  std::string unread_erasures() const { return later_erasures_.problem(); }
  // Likewise for the removals of users and sites.
  std::string unread_revocations() const { return later_logins_ ? "" : unread_revocations_; }
  // After check(): who will be able to log in, in sentences.
  const std::vector<std::string>& access_lines() const { return access_lines_; }
  bool leaves_cluster() const { return present_ && present_->has_other_brokers(); }
  bool uses_bucket() const { return findings_.has_value(); }
  // The time until which another cluster may be using the history that the plan takes over, or 0.
  Result<WallMillis> in_use_until() const;
  const std::vector<LakeRestore>& lakes() const { return lakes_; }
  const Heading& file_heading() const { return outline_.heading; }
  bool restores_settings() const { return !files_.folders().empty(); }

  // No broker may run on the data directory. Returns what went back, in sentences.
  Result<std::vector<std::string>> carry_out();
  // After carry_out(): opens the new log, and says what it lacks of that plan. It is empty if nothing is missing.
  std::vector<std::string> verify(const restore::Plan& promised) const;

 private:
  Status read_file();
  Status find_bucket();
  Status find_target_folders();
  Status survey();
  restore::Sources sources() const;
  Status check_room() const;
  void find_lakes();
  void read_present_log();
  void draw_balance();
  Status leave_cluster(const Path& staging) const;
  Status stage();
  Status take_over_bucket();
  Status build_log(const Path& staging);
  void read_revocations();
  WallMillis time_of_users() const;
  // These change the plan and the files, and say how.
  std::vector<std::string> keep_later_access(restore::Plan& plan, ServerFiles& files);
  std::vector<std::string> keep_later_users(restore::Plan& plan) const;
  void keep_later_secrets(ServerFiles& files, std::vector<std::string>& lines) const;
  void pause();
  Status swap_in();
  std::vector<Path> folders() const;

  RestoreOptions options_;
  const Progress progress_;
  ServerFiles files_;
  restore::Outline outline_;
  RemoteSettings remote_;
  std::shared_ptr<bucket::Bucket> bucket_;
  std::optional<restore::Findings> findings_;  // Nothing unless the cluster had tiered topics.
  std::string generation_;                     // to which the restored cluster will write
  restore::Plan plan_;
  std::int64_t file_bytes_ = 0;
  std::vector<std::string> occupied_, report_;
  std::unique_ptr<PresentLog> present_;     // null: there is none, or it cannot be read
  std::optional<WallMillis> later_logins_;  // as start_of_later_logins() gives it
  std::optional<Revocations> revocations_;
  std::string unread_revocations_;
  std::vector<std::string> access_lines_;
  LaterErasures later_erasures_;
  LostImports lost_imports_;
  std::string uncounted_;
  std::vector<restore::Balance> balance_;
  std::vector<LakeRestore> lakes_;
};

// The data directory of the broker whose settings are under `root`.
Path data_directory(const Path& root);

// Reads and checks a whole backup file, and returns the size of its log.
Result<std::int64_t> check_archive_file(const RestoreOptions& options, ServerFiles& files, restore::Outline& outline,
                                        const Restoration::Progress& progress);

}  // namespace edgelog::backup
