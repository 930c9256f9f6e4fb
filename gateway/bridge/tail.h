#pragma once
// Follows the committed records of some topics as they are written. Each leader always has one fetch that waits, on a
// connection of its own, so a record is seen at once and no look of an agent waits behind it.
//
// A position counts only under the topic id and leader epoch that it was read with: another log may have other records
// at those offsets. When either changes, the topic is dropped, and the owner follows it again. Owner's thread only.
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/client/client.h"
#include "common/fleet/bookmark.h"
#include "common/record/batch.h"
#include "common/wire/fetch.h"

namespace edgelog::gateway {

class Tail {
 public:
  // Valid during the call.
  struct Record {
    const std::string& topic;
    const record::BatchHeader& batch;
    const record::RecordView& view;
    Offset offset;
    WallMillis time;
  };
  struct Events {
    std::function<void(const Record&)> record;
    std::function<void()> changed;  // The deadline, or what the questions below answer, may be another.
  };
  Tail(client::Client& client, Timer& timer, Events events)
      : client_(client), timer_(timer), events_(std::move(events)) {}

  // Begins at that place, or earlier if the log has gone back since. It does nothing unless the metadata has the topic.
  void follow(const std::string& topic, const fleet::LogPlace& from);
  void drop(const std::string& topic) { topics_.erase(topic); }
  // A held topic keeps its positions, and is not fetched.
  void hold(const std::string& topic, bool held);

  bool follows(const std::string& topic) const;
  // All records that were committed before this instant have been read. Nothing until the end was reached once.
  std::optional<Instant> read_until(const std::string& topic) const;
  // Of the next records to read. Call it only if read_until() has an answer.
  fleet::LogPlace place(const std::string& topic) const;
  // Records behind the place from which it is followed had been deleted. That is known before the first one is read.
  bool has_missed_records(const std::string& topic) const;
  bool is_denied(const std::string& topic) const;

  void tick();
  Instant deadline() const;

 private:
  struct Partition {
    LeaderEpoch epoch;
    fleet::LogPosition from;
    Offset next{-1};  // -1 until the log has said where to begin
    Instant due{};    // of its next request; `never` during one
    std::optional<Instant> read_until = {};
  };
  struct Followed {
    Uuid id;
    std::uint64_t turn;  // tells its answers from those that an earlier follow() asked for
    std::vector<Partition> partitions = {};
    bool held = false, denied = false, missed = false;
  };
  using Turns = std::map<client::TopicPartitionName, std::uint64_t>;
  using Fetched = wire::FetchResponse::Topic::Partition;

  bool is_current(const std::string& name, const Followed& topic) const;
  NodeId leader_of(const std::string& topic, std::size_t partition) const;
  Followed* find(const std::string& topic, std::uint64_t turn);
  void locate(const client::TopicPartitionName& name, std::uint64_t turn, NodeId leader);
  void begin_at(const client::TopicPartitionName& name, std::uint64_t turn, Offset fork);
  void locate_later(Followed& topic, PartitionIndex partition, wire::ErrorCode error);
  void fetch(NodeId leader, const Turns& asked);
  void take_response(const Turns& asked, Instant began, wire::ErrorCode error, const wire::FetchResponse& response);
  void take_records(const std::string& topic, Partition& partition, const Fetched& fetched);

  client::Client& client_;
  Timer& timer_;
  const Events events_;
  std::map<std::string, Followed> topics_;
  std::set<NodeId> fetching_;
  std::uint64_t turns_ = 0;
  record::Scratch scratch_;
};

}  // namespace edgelog::gateway
