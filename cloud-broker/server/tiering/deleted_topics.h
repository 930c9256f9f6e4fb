#pragma once
// The controller's care of what is set aside (controller/asides.h). It applies each topic's retention, purges what has
// been kept long enough or an operator wants gone, and drops the record once the sweep has deleted the objects.
// Shard thread only.
#include <set>
#include <string>

#include "cloud-broker/server/tiering/bucket_backups.h"

namespace edgelog::broker {

// The text of wire::deleted_state. Unless `topic` is empty, it has only the asides of that name.
std::string asides_text(const World& world, const Asides& asides, std::string_view topic, WallMillis wall);

class DeletedTopics {
 public:
  DeletedTopics(World& world, Generations& generations, BucketBackups& backups, const tier::Sweeper& sweeper,
                tier::Bucket& bucket)
      : world_(world), generations_(generations), backups_(backups), sweeper_(sweeper), bucket_(bucket) {}

  void tick(At at);
  // Answers REQUEST_TIMED_OUT until the objects are gone. The caller repeats it.
  void purge(const std::vector<std::string>& ids, MetadataLog::Done done);
  const std::string& problem() const { return problem_; }

 private:
  bool record_purged(const std::string& id);
  bool has_expired_objects(const Aside& aside) const;
  void apply_retention(const std::string& id, const Aside& aside);
  bool is_swept(const std::string& id) const;
  void forget(const std::string& id, const Aside& aside);

  World& world_;
  Generations& generations_;
  BucketBackups& backups_;
  const tier::Sweeper& sweeper_;
  tier::Bucket& bucket_;
  At at_{};
  std::map<std::string, Instant> resting_;  // by id; `never` while the bucket is being asked
  std::string problem_;
};

}  // namespace edgelog::broker
