#pragma once
// One query in this process. Its thread is a member of the query's group, which subscribes to the first input topic but
// never reads it: the member that gets partition N runs task N.
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "streams/runtime/task_job.h"

namespace edgelog::streams {

class QueryJob {
 public:
  using Tasks = std::map<std::int32_t, std::shared_ptr<TaskJob>>;

  QueryJob(const Environment& environment, Query query, http::Readiness& readiness);  // starts at once

  std::vector<worker::Job*> jobs();
  void stop();

  // Any thread.
  const Query& query() const { return query_; }
  const Totals& totals() const { return totals_; }
  worker::JobStatus status() const { return job_.status(); }
  worker::JobStatus keeper_status() const { return keeper_ ? keeper_->status() : worker::JobStatus{}; }
  Tasks tasks() const { return shown_.load(); }

 private:
  Status run(const std::atomic<bool>& stop);
  Status wait_for_topics(const std::atomic<bool>& stop);
  Result<std::unique_ptr<KafkaReader>> join() const;
  Status follow(KafkaReader& member, const std::atomic<bool>& stop);
  Status look_at_topics(KafkaReader& reader);
  void run_tasks(const std::vector<Place>& assigned);
  Assignment assignment(std::int32_t number) const;

  const Environment& environment_;
  const Query query_;
  http::Readiness& readiness_;
  Totals totals_;
  std::vector<Place> inputs_;
  std::size_t table_partitions_ = 0;
  bool keeps_to_sites_ = false;
  std::atomic<bool> confirmed_{false};
  Tasks tasks_;
  http::Shared<Tasks> shown_;
  std::optional<worker::Job> keeper_;
  worker::Job job_;
};

}  // namespace edgelog::streams
