#pragma once
// Decides what a restore takes from the backup file and what from the bucket. The plan is what the command shows before
// it changes anything, and all that drivers/perform.h goes by. README.md has the rules. Pure.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/restore/findings.h"
#include "cloud-broker/restore/outline.h"

namespace edgelog::restore {

enum class Keep : std::uint8_t { undecided, file, bucket };

struct Choices {
  bool as_of_file = false;      // Nothing that is newer than the file is restored.
  Keep keep = Keep::undecided;  // where the two cannot be joined
  bool take_over = false;
};

// Some events of one partition, or of one topic.
struct Events {
  std::string name;
  std::int64_t count = 0;      // -1: unknown
  std::int64_t since_ms = -1;  // when the oldest arrived; -1: unknown
  bool of_partition = true;    // The name is like doors-3.
};

// The file and the bucket cannot be joined here.
struct Conflict {
  std::string why;
  Events in_file, in_bucket;
};

struct PartitionPlan {
  enum class Source : std::uint8_t {
    none,            // It begins empty.
    file,            // The history, if there is one, has the records before the file's.
    bucket,          // A tiered partition continues behind its history. A compacted one is downloaded.
    file_and_later,  // The bucket lacks records that the file has, so its later ones are downloaded behind these.
  };
  Source source = Source::none;
  std::optional<History> history = {};
  Offset history_end{0};  // The restored manifest ends here. At or below `start`, the partition gets none.
  Offset start{0}, end{0};

  bool passes_file() const { return source == Source::bucket || source == Source::file_and_later; }
};

struct Plan {
  Heading heading;
  WallMillis reaches;  // the time of the newest state that comes back
  // Without tiers. Its generation is the new one, and has no name if no topic has ever been tiered.
  tier::Snapshot metadata;
  std::map<broker::TierKey, PartitionPlan> partitions;  // of all its topics

  std::vector<Conflict> conflicts;  // Unless it is empty, the plan must not be performed.
  std::vector<Events> continued;    // from the bucket, beyond the file
  std::vector<Events> returning;    // They were deleted or have expired since the file was written.
  std::vector<Events> left_in_bucket, left_in_file;
  std::vector<std::string> lost;   // "doors-0: offsets 0 to 9", which neither has
  std::vector<std::string> notes;  // sentences

  std::int64_t downloaded_bytes() const;  // about
};

struct Sources {
  const Outline* file = nullptr;
  const Findings* bucket = nullptr;  // Without it, the history that only the bucket had is given up.
};

// At least one source is given. `generation` is the name under which the restored cluster will write.
Plan make_plan(Sources sources, Choices choices, const std::string& generation);

// How far a history has the records that the file's cluster had. Later epochs may be of another timeline.
Offset agreed_with_file(const History& history, const Heading& file);

}  // namespace edgelog::restore
