#pragma once
// Tells whose a message is that a mapping has refused. Such a dead letter has no topic, and a field such as `id` means
// something else in each device's messages.
#include "lake/rows/rows.h"
#include "ops/kafka/places.h"

namespace edgelog::ops::erasing {

// Each event that `edgelog replay` makes has this header, which begins with its letter's id in hexadecimal.
inline constexpr const char* letter_header = "edgelog.letter";
using LetterIds = std::set<std::uint64_t>;

// `content` is that of letter_content(), and `repeats` counts the equal letters before this one.
std::uint64_t letter_id(std::string_view content, std::int64_t repeats);
std::string letter_content(std::int64_t time_ms, std::string_view key, std::string_view value);

// Adds nothing unless a replay has made this row.
void add_letter_of(const lake::Columns& columns, const lake::Rows& rows, std::size_t row, LetterIds& ids);
// Hides these letters, and returns how many of them readers still showed. The cluster knows all topics.
Result<std::int64_t> hide_letters(Cluster& cluster, const LetterIds& ids);

// Which devices have events in a topic's log, hidden ones included. It reads a site's events once, when it is first
// asked about that site and topic. One thread.
class TopicDevices {
 public:
  explicit TopicDevices(Cluster& cluster) : cluster_(cluster) {}

  // A key without a device, which is only a site's name, writes nothing.
  Result<bool> writes(const std::string& key, const std::string& topic);

 private:
  Result<std::set<std::string>> read_keys(const std::string& site, const std::string& topic);

  Cluster& cluster_;
  std::map<std::pair<std::string, std::string>, std::set<std::string>> keys_;  // by site and topic
};

}  // namespace edgelog::ops::erasing
