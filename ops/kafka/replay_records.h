#pragma once
// The records of the contract in replays.h (docs/internals/formats.md, "Replays").
#include "common/json/reader.h"
#include "ops/kafka/replays.h"

namespace edgelog::ops {

// The requests that count. Each names the last one that its writer knew, and is void if another came between. So of
// two commands that run at once, only one lists a place.
class ReplayRequests {
 public:
  void take(const EventView& record);  // of edgelog.undone
  void clear() { by_reader_.clear(); }
  // By ascending id.
  const std::vector<ReplayRequest>& of(const ReplayReader& reader) const;
  const auto& all() const { return by_reader_; }
  std::int64_t newest(const ReplayReader& reader) const { return of(reader).empty() ? 0 : of(reader).back().id; }

 private:
  std::map<ReplayReader, std::vector<ReplayRequest>> by_reader_;
  json::Reader json_;
};

struct ReplayAnswer {
  std::optional<ReplayOutcome> outcome;
  std::int64_t at_ms = 0;  // of the outcome, by the clock that also stamps the reader's dead letters
  bool is_confirmed = false;
};

class ReplayAnswers {
 public:
  void take(const EventView& record);  // of edgelog.workers
  void clear() { by_reader_.clear(); }
  // By the request's id.
  const std::map<std::int64_t, ReplayAnswer>& of(const ReplayReader& reader) const;

 private:
  std::map<ReplayReader, std::map<std::int64_t, ReplayAnswer>> by_reader_;
  json::Reader json_;
};

// The cluster knows all topics. `after` is the id of the reader's newest request, or 0.
Status write_replay_request(Cluster& cluster, const ReplayRequest& request, std::int64_t after);
Status write_replay_outcome(Cluster& cluster, const ReplayRequest& request, const ReplayOutcome& outcome);
Status confirm_replay(Cluster& cluster, const ReplayReader& reader, std::int64_t id);

// Visits the records at these ascending partitions and offsets, as far as the log shows them.
using OffsetsInTopic = std::set<std::pair<std::int64_t, std::int64_t>>;
Status visit_offsets(Cluster& cluster, const std::string& topic, const OffsetsInTopic& offsets,
                     const std::function<Status(const EventView&)>& visit);

}  // namespace edgelog::ops
