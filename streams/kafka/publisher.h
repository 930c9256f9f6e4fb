#pragma once
// Writes a task's results and dead letters, and commits them with its checkpoints: in one transaction, or on a log
// without transactions one after the other. One thread.
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "common/rdkafka/transactions.h"
#include "streams/core/replay.h"
#include "streams/kafka/input_ids.h"
#include "streams/kafka/lineage.h"
#include "streams/kafka/result_marks.h"

namespace edgelog::streams {

class Publisher {
 public:
  // `reader` has the query's group.
  Publisher(const Assignment& task, KafkaReader& reader, bool uses_previous);

  // Call it if the results have a column `site` or `device`. That column wins over the key only in a record that is
  // known to be a result, so each then gets a header.
  void mark_every_result();
  // Call it if the results have no window, and the column event_time. Each then gets that time as a header too.
  void state_event_times() { states_time_ = true; }
  // Fences the task's previous owner, and creates the result topic if it is missing.
  Status open(const std::atomic<bool>& stop);
  // After open(), when no earlier owner can commit any more. After an error, do not commit.
  Result<rdkafka::GroupOffsets> committed();
  Status send(const Outbox& outbox);
  // Creates the query's topic of table versions if it is missing. False if the login may not use that topic.
  Result<bool> open_tables_topic();
  // Into that topic, with the next commit. No value deletes the key.
  Status send_to_tables_topic(std::string_view key, std::optional<std::string_view> value);
  // Commits without checkpoints, so only such records may have been sent.
  Status commit_tables_topic();
  Status commit(std::vector<Checkpoint> checkpoints);
  bool exactly_once() const { return transactions_.has_value(); }
  rd_kafka_t* client() const { return writer_->handle(); }
  ResultMarks& marks() { return marks_; }
  const InputIds& input_ids() const { return input_ids_; }  // only with windows
  Replay& replay() { return replay_; }
  Lineage& lineage() { return lineage_; }

 private:
  struct Prepared {
    Output result;
    rdkafka::Outgoing record;  // without key and value
    std::vector<rdkafka::Header> headers;
  };
  Status open_as_guaranteed(const std::atomic<bool>& stop);
  Status open_writer(rdkafka::KafkaProperties fixed);
  Status open_transactional(const std::atomic<bool>& stop);
  Status ensure_topic(const std::string& topic, std::int32_t partitions, const rdkafka::KafkaProperties& settings);
  // Also asks the brokers if the topic exists.
  Status make_topic(const std::string& topic, std::int32_t partitions, const rdkafka::KafkaProperties& settings);
  Result<Millis> input_retention();
  Status ensure_result_topic();
  Result<std::vector<Place>> blocked_partitions();
  Status add_blocked_partitions();
  bool coordinator_answers();
  std::int32_t partition_of(const Output& result) const;
  std::vector<rdkafka::Header> headers_of(const Output& result, bool newest) const;
  bool has_only_common_headers(const Output& result) const;
  Status send(const Output& result, rdkafka::Outgoing record, const std::vector<rdkafka::Header>& headers);
  Status send_results(const std::vector<Output>& results);
  Status send_marked(const std::vector<Checkpoint>& checkpoints);

  const Assignment& task_;
  const Query& query_;
  KafkaReader& reader_;
  const bool uses_previous_, rests_on_absence_;
  std::vector<rdkafka::Header> headers_;
  bool states_time_ = false;
  ResultMarks marks_{task_, reader_};
  InputIds input_ids_;
  Replay replay_;
  Lineage lineage_{task_, reader_};
  std::map<std::int32_t, Prepared> held_;  // the latest result for each partition, which may get the commit's mark
  Instant refresh_at_{};
  bool has_dead_letter_topic_ = false;
  std::unique_ptr<rdkafka::KafkaWriter> writer_;
  std::optional<rdkafka::Transactions> transactions_;
};

}  // namespace edgelog::streams
