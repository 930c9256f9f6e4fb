#pragma once
// Tells apart the topics that have had a table's name. The table's life is divided into eras, in each of which it read
// one topic. A file's name says at which age of the table it got its rows, and no merge joins two eras. A restore
// begins an era too, since the log then gives its offsets out again. Pure.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::lake {

// A restore advances each partition's leader epoch at least this far. A disk that was rolled back does not.
inline constexpr std::int64_t restore_leap_min = 1'000;
// Stands for the epochs of a cluster that the topic has left. They say nothing about those of the present one.
inline constexpr std::int64_t no_epoch = -2;

// The offsets [from, to) of a partition, whose records the table had read when a restore took them from the log.
struct LostRows {
  std::int64_t partition = 0, from = 0, to = 0;
  std::int64_t read_in_epoch = 0, noticed_in_epoch = 0;
  std::int64_t noticed_ms = 0;                // By the wall clock. The rows arrived before.
  std::int64_t stored_before_ms = INT64_MAX;  // Later files have other rows at these offsets.

  // The highest leader epoch that the partition may have had before the restore.
  std::int64_t last_epoch_before() const;
  bool came_after(std::int64_t epoch) const { return epoch >= 0 && epoch <= last_epoch_before(); }
  bool operator==(const LostRows&) const = default;
};

class Eras {
 public:
  // What the log says of the records that the table read last.
  enum class Evidence : unsigned char { same_records, unknown, other_records };

  // The table reads this topic from now on. With the same records under a new id, as after `edgelog topic undelete`,
  // the era goes on. `newest_file_ms` is the greatest stored_ms_of() of its files.
  void follow(const Uuid& topic_id, Evidence evidence, std::int64_t newest_file_ms);

  // The topic has moved to another cluster, and keeps its files under the new id. It must have none under that id yet.
  void follow_move(const Uuid& former_id, const Uuid& topic_id);
  // Whether the topic has rows from another cluster.
  bool has_moved(const Uuid& topic_id) const;

  // Begins an era, which gives `lost` its stored_before_ms.
  void note_restore(LostRows lost, std::int64_t newest_file_ms);
  // `lost` is of the topic that the table read at its stored_before_ms.
  void note_loss(const LostRows& lost);
  // The earliest restore is first. A row belongs to the first entry that has it.
  std::vector<LostRows> lost_rows(const Uuid& topic_id) const;
  const std::vector<LostRows>& lost_rows_of_all_topics() const { return lost_; }

  // No worker with union_read has opened the table.
  bool empty() const { return topics_.empty(); }
  bool follows(const Uuid& topic_id) const { return has_file(topic_id, INT64_MAX); }
  bool knows(const Uuid& topic_id) const;
  // In hexadecimal. It stays the same through undeletes and moves.
  std::string first_id_of(const Uuid& topic_id) const;
  bool are_one_topic(const Uuid& one, const Uuid& other) const { return first_id_of(one) == first_id_of(other); }
  bool has_file(const Uuid& topic_id, std::int64_t stored_ms) const;
  // When the era of such a file began. No new file may be dated before the last one.
  std::int64_t start_ms(std::int64_t stored_ms = INT64_MAX) const;

  // Words such as "0:ID", "ID=ID" and "0,3,6,...", for the table's properties.
  std::string text() const;
  static Eras from_text(std::string_view written);

  bool operator==(const Eras&) const = default;

 private:
  std::map<std::int64_t, std::string> topics_;    // By the era's start, its topic's first id in hexadecimal.
  std::map<std::string, std::string> first_ids_;  // By the later id of an undeleted or moved topic.
  std::vector<LostRows> lost_;
};

}  // namespace edgelog::lake
