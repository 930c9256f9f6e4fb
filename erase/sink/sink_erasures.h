#pragma once
// How a running sink obeys requests: README.md in this folder has the invariants. One thread.
#include <atomic>
#include <unordered_map>

#include "erase/sink/requests.h"
#include "erase/sink/table_eraser.h"

namespace edgelog::connect {

struct ErasingSink {
  std::string name;
  std::vector<std::string> topics;
  ops::SinkReport::Target target = ops::SinkReport::Target::own_table;
  TableStore* store = nullptr;  // of a database sink
  std::string table = {};       // empty: each topic has a table of its name
  bool is_latest = false, is_wrapped = false;
  std::string url = {};  // of its database
};

class SinkErasures final : public Erasures {
 public:
  SinkErasures(ErasingSink sink, ops::ClusterOptions login, const rdkafka::KafkaReader& reader,
               const std::atomic<bool>& stop)
      : sink_(std::move(sink)), cluster_(std::move(login)), reader_(reader), stop_(stop) {}

  void restart() override;
  void obey(const RestoreRows& restore) override;
  Result<RecordSet> covered(const std::vector<Record>& records) override { return requests_.covered(reader_, records); }

 private:
  // The work on one topic, for the partitions that this worker has.
  struct Task {
    std::vector<ops::SinkReport> reports;
    std::vector<const lake::Request*> requests;
    RestoreRows restore = {};
    std::vector<SearchedTable> tables = {}, strays = {};
    std::vector<const lake::Request*> open = {};  // those of `requests` that are not known to be obeyed
  };
  using ObeyedRequests = std::unordered_map<std::string, ops::ObeyedRequest>;  // by id
  ObeyedRequests& obeyed_in(const ops::SinkReport& report) {
    return obeyed_[{report.topic, static_cast<std::int32_t>(report.partition)}];
  }
  Status obey_all(const RestoreRows& restore);
  bool is_absent(const std::string& topic) const;
  bool answers_for_former_topics() const;
  Result<std::set<std::string>> former_topics();
  Status obey_for_former_topics();
  Status obey_task(Task& task);
  void find_open(Task& task);
  Status obey_in_tables(Task& task);
  std::vector<lake::Request> take_due(const Task& task, bool undoes);
  Status erase(Task& task, bool undoes);
  TableErasure erasure_in(const SearchedTable& table, bool is_present, const std::vector<lake::Request>& due,
                          bool undoes) const;
  Status note(Task& task, const std::vector<ops::ObeyedRequest>& obeyed, bool is_stored);
  Status publish(const Task& task);

  const ErasingSink sink_;
  ops::Cluster cluster_;
  const rdkafka::KafkaReader& reader_;
  const std::atomic<bool>& stop_;
  Requests requests_{cluster_};
  std::uint64_t tried_edition_ = 0;
  Instant read_at_{}, retry_at_ = never;
  Duration retry_pause_ = seconds(2);
  std::map<Place, ObeyedRequests> obeyed_;  // since the last restart
  // The database has a row for each request, so these are read only after a restart or an error.
  std::optional<std::map<Place, Stored>> notes_;
  std::optional<std::set<std::string>> written_topics_;
  std::map<std::string, std::string> published_;  // reports by their keys
};

}  // namespace edgelog::connect
