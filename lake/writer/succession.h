#pragma once
// Lets a table go on by itself when its topic was deleted and created again in the same cluster. The positions in the
// deleted topic are kept, since a restore or an undelete may bring it back. They are in an object beside the table.
// Without that object, or in another cluster, the table waits for a person. Only with union_read.
#include <string>
#include <vector>

#include "lake/iceberg/metadata.h"
#include "lake/tables/records.h"
#include "lake/writer/side_reader.h"

namespace edgelog::lake {

struct TopicIdentity {
  std::string cluster_id;
  Uuid topic_id{};
  std::vector<Uuid> previous_ids = {};  // If it was undeleted.
};

class Succession {
 public:
  Succession(bucket::Bucket& bucket, bucket::Limits limits, std::string topic, const std::string& table_uuid)
      : bucket_(bucket), limits_(limits), topic_(std::move(topic)), heading_("edgelog-succession 1 " + table_uuid) {}

  Status load();
  // Gives `progress` the era and the positions of the topic that now has the name, if it is new or has come back.
  // Returns whether it has done so. The former positions are stored by then.
  Result<bool> turn_to(const TopicIdentity& present, SideReader& log, Progress& progress, std::int64_t newest_file_ms);
  // Whether the table has last followed a topic of another id, in another cluster.
  bool is_elsewhere(const TopicIdentity& present) const {
    return !followed_.cluster_id.empty() && followed_.cluster_id != present.cluster_id &&
           followed_.topic_id != present.topic_id;
  }
  // False if the table has followed a later topic since, such as one that was created again after the move.
  bool may_move_from(const Uuid& former_id, const TopicIdentity& present) const {
    return followed_.cluster_id.empty() || followed_.topic_id == former_id || followed_.topic_id == present.topic_id;
  }
  // Call it once the table has committed positions that are all of this topic.
  Status confirm(const TopicIdentity& present);

 private:
  struct Place {
    Uuid topic_id{};
    TablePositions positions;
  };

  Result<std::optional<Place>> place_in(const TopicIdentity& present, SideReader& log, const Progress& progress) const;
  std::optional<Place> known_place(const TopicIdentity& present, const Progress& progress) const;
  bool describes(const Progress& progress) const;
  void forget(const Uuid& topic_id);
  std::string key() const { return succession_key(topic_); }
  Status store();

  bucket::Bucket& bucket_;
  bucket::Limits limits_;
  std::string topic_, heading_;
  std::string stored_;  // The object's text.
  TopicIdentity followed_;
  std::vector<Place> earlier_;  // The latest first.
};

// Whether a restore or an undelete has given the topic records.
Result<bool> was_brought_back(SideReader& log, const std::string& topic);

}  // namespace edgelog::lake
