#pragma once
// Tells apart the topics that have had a table's name. The table's life is divided into eras, in each of which it read
// one topic. A file's name says at which age of the table it got its rows, and no merge joins two eras. Pure.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/base/ids.h"

namespace edgelog::lake {

class Eras {
 public:
  // What the log says of the records that the table read last.
  enum class Evidence : unsigned char { same_records, unknown, other_records };

  // The table reads this topic from now on. With the same records under a new id, as after `edgelog topic undelete`,
  // the era goes on. `newest_file_ms` is the greatest stored_ms_of() of its files.
  void follow(const Uuid& topic_id, Evidence evidence, std::int64_t newest_file_ms);

  // No worker with union_read has opened the table.
  bool empty() const { return topics_.empty(); }
  bool follows(const Uuid& topic_id) const { return has_file(topic_id, INT64_MAX); }
  bool has_file(const Uuid& topic_id, std::int64_t stored_ms) const;
  // When the era of such a file began. No new file may be dated before the last one.
  std::int64_t start_ms(std::int64_t stored_ms = INT64_MAX) const;

  // Words such as "0:ID" and "ID=ID", for the table's properties.
  std::string text() const;
  static Eras from_text(std::string_view written);

  bool operator==(const Eras&) const = default;

 private:
  std::string first_id_of(const Uuid& topic_id) const;

  std::map<std::int64_t, std::string> topics_;    // By the era's start, its topic's first id in hexadecimal.
  std::map<std::string, std::string> first_ids_;  // By the later id of an undeleted topic.
};

}  // namespace edgelog::lake
