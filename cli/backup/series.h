#pragma once
// The backups of one cluster in a folder. A file gets such a name only once it is complete and checked. The name has
// the cluster's mark, so that a new, empty server never deletes the backups of the one that was lost.
#include <string>
#include <vector>

#include "cli/backup/room.h"
#include "common/base/time.h"

namespace edgelog::backup {

class Series {
 public:
  Series(Path folder, const std::string& cluster_id, WallMillis now);

  Path next_name(bool encrypted) const;
  // Of the last incomplete backup, which is deleted along with the first complete one that followed it.
  Path incomplete_name() const { return folder_ / (prefix_ + "last.incomplete"); }
  // Deletes the oldest files if that makes the room, but never the newest two.
  Status make_room(RoomNeeded needed);
  // Deletes the oldest files beyond `count`. `newest` stays whatever its name says, since a clock may go back.
  Status keep(std::int64_t count, const Path& newest);
  const std::vector<std::string>& deleted() const { return deleted_; }

 private:
  Result<std::vector<Path>> oldest_first() const;
  Status remove(const Path& file);

  const Path folder_;
  const std::string prefix_;
  const WallMillis now_;
  std::vector<std::string> deleted_;
};

}  // namespace edgelog::backup
