#pragma once
// Follows edgelog.connect.erasures for one sink, and tells which records the requests cover. It judges as `edgelog
// erase` does in the log, so a sink skips what edgelog's readers hide. One thread.
#include <map>
#include <optional>
#include <span>

#include "common/rdkafka/reader.h"
#include "connect/port/erasures.h"
#include "erase/match/eraser.h"
#include "lake/rows/row_maker.h"
#include "ops/kafka/follower.h"

namespace edgelog::connect {

class Requests {
 public:
  explicit Requests(ops::Cluster& cluster) : cluster_(cluster) {}

  // Reads what is new, unless it has done so within the last second.
  Status read_on();
  // Changes whenever the requests do.
  std::uint64_t edition() const { return edition_; }
  bool empty() const { return requests_.empty(); }
  // The oldest first. The requests last as long as this object, and the list until read_on().
  std::span<const lake::Request* const> of_topic(const std::string& topic) const;
  // Forgets which offsets the requests cover, since the log may be a restored one.
  void doubt_offsets() { filters_.clear(); }
  Result<RecordSet> covered(const rdkafka::KafkaReader& reader, const std::vector<Record>& records);

 private:
  struct Filter {
    std::vector<lake::Erasure> erasures;
    std::optional<lake::Eraser> eraser = {};
    std::optional<std::int64_t> until_ms = {};  // of arrival; nothing if all requests undo an import
    std::vector<std::int64_t> ends = {};        // the greatest of any request, by partition
    std::set<std::string> located = {};         // the requests whose reach has its offsets

    void add(const lake::Request& request);
  };
  void take(const std::string& id, lake::Request request);
  Status try_to_read_on();
  Filter& filter_of(const std::string& topic);
  bool may_cover(const LogReader& reader, const Record& record);
  Status locate(const Place& place, std::int64_t offset, Filter& filter);
  Status judge(const rdkafka::KafkaReader& reader, const std::vector<const Record*>& records, RecordSet& covered);

  ops::Cluster& cluster_;
  ops::Follower follower_{cluster_, lake::erasures_topic};
  std::map<std::string, lake::Request> requests_;
  std::map<std::string, std::vector<const lake::Request*>> by_topic_;
  std::uint64_t edition_ = 1;
  Instant current_until_{};
  std::map<std::string, Filter> filters_;
  lake::RowMaker maker_;
};

}  // namespace edgelog::connect
