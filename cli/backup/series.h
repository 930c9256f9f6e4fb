#pragma once
// The backups of one cluster in a folder. A file gets such a name only once it is complete and checked. The name has
// the cluster's mark, so that a new, empty server never deletes the backups of the one that was lost.
#include <string>
#include <vector>

#include "cli/backup/room.h"
#include "common/base/time.h"

namespace edgelog::backup {

// A series keeps its newest files, and the first file of each of its last days (in UTC).
struct Kept {
  std::int64_t files = 7, days = 7;
};

// "edgelog-MARK-", with which all of a cluster's names in a folder begin.
std::string prefix_of_cluster(const std::string& cluster_id);

class Series {
 public:
  Series(Path folder, const std::string& cluster_id, WallMillis now);

  Path next_name(bool encrypted) const;
  // Of the last incomplete backup, which is deleted along with the first complete one that followed it.
  Path incomplete_name() const { return folder_ / (prefix_ + "last.incomplete"); }
  // The file that was written last, or an empty path.
  Path last_good() const;
  // Deletes files if that makes the room, but never the last two.
  Status make_room(RoomNeeded needed);
  // For the log's own disk. Deletes files, but never the last good one, until the disk has `reserve` bytes free and
  // also twice what the older files take. So those have at most a third of the disk, and shrink as it fills.
  Status give_way(const Path& log, std::int64_t reserve);
  // Deletes the files beyond `kept`. `newest` stays whatever its name says, since a clock may go back.
  Status keep(Kept kept, const Path& newest);
  const std::vector<std::string>& deleted() const { return deleted_; }

 private:
  Path name_at(WallMillis at, bool encrypted) const;
  std::string day_of(const Path& file) const;
  Result<std::vector<Path>> oldest_first() const;
  Result<std::vector<Path>> least_needed_first() const;
  Status remove(const Path& file);

  const Path folder_;
  const std::string prefix_;
  const WallMillis now_;
  Path written_;  // by this run
  std::vector<std::string> deleted_;
};

}  // namespace edgelog::backup
