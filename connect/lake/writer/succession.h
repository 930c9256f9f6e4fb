#pragma once
// Lets a table go on by itself when its topic was deleted and created again in the same cluster. The positions in the
// deleted topic are kept, since a restore or an undelete may bring it back. They are in an object beside the table.
// Without that object, or in another cluster, the table waits for a person. Only with union_read.
#include <string>
#include <vector>

#include "common/lake/iceberg/table.h"
#include "connect/lake/tables/records.h"
#include "connect/lake/writer/side_reader.h"

namespace edgelog::lake {

struct TopicIdentity {
  std::string cluster_id;
  Uuid topic_id{};
};

class Succession {
 public:
  Succession(bucket::Bucket& bucket, bucket::Limits limits, std::string topic, const Table& table)
      : bucket_(bucket), limits_(limits), topic_(std::move(topic)), table_(table) {}

  Status load();
  // Gives `progress` the era and the positions of the topic that now has the name, if it is new or has come back.
  // Returns whether it has done so. The former positions are stored by then.
  Result<bool> turn_to(const TopicIdentity& present, SideReader& log, Progress& progress, std::int64_t newest_file_ms);
  // Call it once the table has committed positions that are all of this topic.
  Status confirm(const TopicIdentity& present);

 private:
  struct Place {
    Uuid topic_id{};
    TablePositions positions;
  };

  Result<std::optional<Place>> place_in(const TopicIdentity& present, SideReader& log, const Progress& progress) const;
  Result<std::optional<Place>> find_undeleted(const Uuid& new_id, SideReader& log, const Progress& progress) const;
  Result<bool> has_rows_of_log(const Place& place, SideReader& log) const;
  bool describes(const Progress& progress) const;
  void forget(const Uuid& topic_id);
  std::string key() const { return succession_key(topic_); }
  std::string heading() const { return "edgelog-succession 1 " + table_.metadata().uuid; }
  Status store();

  bucket::Bucket& bucket_;
  bucket::Limits limits_;
  std::string topic_;
  const Table& table_;
  std::string stored_;  // The object's text.
  TopicIdentity followed_;
  std::vector<Place> earlier_;  // The latest first.
};

}  // namespace edgelog::lake
