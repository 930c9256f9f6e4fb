#pragma once
// What sinks say in edgelog.workers about the requests to erase that they have obeyed (docs/internals/formats.md,
// "Connectors"). A report names no value. Anybody who may write the topic can forge one, so all parts have limits.
#include <optional>

#include "ops/model/event.h"

namespace edgelog::ops {

inline constexpr std::size_t reported_requests_max = 1000;
// The `partition` of the one report about a topic that the sink no longer reads.
inline constexpr std::int64_t former_topic_partition = -1;

struct ObeyedRequest {
  std::string id;
  std::int64_t rows = 0;      // that the sink has deleted
  std::int64_t undated = 0;   // They have the value and stay, since their time is later.
  std::int64_t shared = 0;    // They have the value and stay, since they may come from a topic without such a request.
  std::string lacks = {};     // a field of the request for which the table has no column
  std::string vanished = {};  // a column that the request needs, and that was renamed or dropped once
  std::string left = {};      // how many rows it may name although the sink cannot be sure enough to delete, and where
};

// Each partition has its own, since several workers can share a topic.
struct SinkReport {
  enum class Target : std::uint8_t { own_table, owners_table, webhook, time_series };

  // Rows that the sink cannot reach, and the step that ends them.
  struct Copy {
    std::string what, step;
  };

  std::string sink, topic;
  std::int64_t partition = 0;
  Target target = Target::own_table;
  std::string table = {};
  std::string files_step = {};                  // ends what the database's files keep of deleted rows
  std::vector<std::string> other_topics = {};   // whose rows the table has too
  std::vector<ObeyedRequest> obeyed = {};       // the newest requests
  std::int64_t earlier_ms = 0;                  // It has also obeyed those from before this time.
  bool is_busy = false;                         // It is searching its table.
  std::string problem = {};                     // why a request is not obeyed yet
  std::vector<std::string> former_tables = {};  // that it has searched too
  std::vector<Copy> copies = {};
  bool is_latest = false;  // Its table has one row for each key.

  bool is_of_former_topic() const { return partition == former_topic_partition; }
};

std::string key_of(const SinkReport& report);
std::string encode(const SinkReport& report);
// Returns nothing for any other record of the topic.
std::optional<SinkReport> sink_report_in(const EventView& record);

// A sink's database keeps each as a note.
std::string encode(const ObeyedRequest& request);
ObeyedRequest decode_obeyed_request(std::string_view text);

}  // namespace edgelog::ops
