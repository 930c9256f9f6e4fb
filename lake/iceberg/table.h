#pragma once
// An Iceberg table in the hands of its one writer. lake/README.md has the rules that keep it whole when two
// believe that they are. After any error, only withdraw() may be called; claim the table again. One thread.
#include <set>
#include <string>
#include <vector>

#include "lake/iceberg/folder.h"

namespace edgelog::lake {

struct Change {
  std::optional<Columns> columns = {};  // They begin with those that the table has, or with their empty places.
  std::optional<Progress> progress = {};
  std::vector<DataFile> added = {};
  std::set<std::string> removed = {};
  bool same_rows = false;     // The added files have just the rows of the removed ones.
  bool ends_history = false;  // All earlier snapshots expire at once.
};

class Table {
 public:
  struct Options {
    Columns columns;  // This and the next two are for a table that has to be created.
    bool by_month = false;
    std::string uuid;
    Duration history{};  // How long a snapshot stays after it was replaced.
  };

  // Commits a version that shuts out every earlier writer, and deletes what those left behind. Here and in commit(),
  // Code::exists means that another writer came between.
  static Result<Table> claim(Folder folder, const Options& options, WallMillis now);
  // For a copy or a repair: a table without files, whose first commit becomes `version` and adds all of them. The names
  // of its uploads count on from `first_upload`.
  static Table restart(Folder folder, Metadata metadata, std::int64_t version, std::int64_t first_upload = 0);

  const Folder& folder() const { return folder_; }
  const Metadata& metadata() const { return metadata_; }
  // They are valid until the next commit.
  std::vector<const DataFile*> files() const { return contents_.files(); }
  // What the last sweep found missing. Meanwhile no file is deleted, since a repair may need any of them.
  const std::vector<std::string>& missing() const { return missing_; }
  // The time that the table has counted. Between two commits it counts at most two days.
  std::int64_t age_ms(WallMillis now) const;
  bool has_only_expired_history(WallMillis now) const;
  // The clock has gone back since the last commit. The next one corrects the times of the snapshots.
  bool is_ahead_of(WallMillis now) const { return metadata_.updated > now + seconds(1); }

  // Gives `file` its name and size. `stored_ms` is the table's age when it got the newest of these rows.
  Result<DataFile> upload(std::string_view parquet, DataFile file, std::int64_t stored_ms);
  // Also expires snapshots. It deletes nothing, so it makes the same requests however old the table is.
  Status commit(Change change, WallMillis now);

  // The expired versions, and the files that only expired snapshots needed.
  bool has_expired_files() const;
  Status delete_expired_files();
  // Also deletes what other writers have left behind. Call it only while no upload waits for its commit.
  Status sweep();
  // Sweeps after it has replaced every kept version with the present one, since those have the names of columns.
  Status purge(WallMillis now);
  // Deletes every earlier version and whatever only those needed. Only a copy may, as it has no other writer.
  Status forget_past();
  // Deletes the uploads of a writer that another has replaced, unless they were committed.
  Status withdraw() const;

 private:
  Table(Folder folder, Duration history) : folder_(std::move(folder)), history_(history) {}
  Status create(const Options& options, WallMillis now);
  Status take_over(WallMillis now);
  Metadata successor(WallMillis now) const;
  Status add_snapshot(Metadata& next, Change& change);
  Status add_manifests(const Metadata& next, Spec spec, std::vector<DataFile> files);
  Status publish(Metadata next);
  Status announce();
  Status announce_after_listing();
  Result<bool> move_hint();
  Status check_is_newest(const std::vector<std::int64_t>& versions) const;
  Status delete_leftovers();

  Folder folder_;
  Duration history_;
  Metadata metadata_;
  Contents contents_;
  std::int64_t uploads_ = 0, committed_uploads_ = 0;
  std::vector<std::int64_t> expired_versions_;
  std::vector<std::string> missing_;
  bool is_newest_ = true;                  // False from the attempt to write a version until that is known to count.
  std::int64_t restarted_ = 1;             // The version that needs no predecessor.
  std::optional<bucket::Condition> hint_;  // What version-hint.text was, before this writer was last seen to be ahead.
};

// The `stored_ms` of upload(), rounded up to the second.
std::int64_t stored_ms_of(const DataFile& file);

// A random one, for Table::Options.
std::string fresh_uuid();

}  // namespace edgelog::lake
