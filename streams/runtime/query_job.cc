#include "streams/runtime/query_job.h"

#include <algorithm>
#include <set>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/worker/wait.h"
#include "streams/query/admission.h"
#include "streams/runtime/keeper.h"

namespace edgelog::streams {
namespace {

constexpr Duration topics_interval = seconds(5);

std::int32_t count_partitions(const std::vector<Place>& places, const Source& source) {
  return static_cast<std::int32_t>(
      std::count_if(places.begin(), places.end(), [&](const Place& place) { return place.topic == source.topic; }));
}

// Returns keeps_to_sites(). Only its task learns whether the query has run without being strict.
Result<bool> check_select(Query query, const std::string& directory, const std::atomic<bool>& stop) {
  const auto select = open_select(query, directory, stop);
  if (select) return keeps_to_sites(query, **select);
  if (!query.has_default_strict) return select.error();
  query.strict = false;
  const auto lenient = open_select(query, directory, stop);
  if (!lenient) return select.error();
  return keeps_to_sites(query, **lenient);
}

}  // namespace

QueryJob::QueryJob(const Environment& environment, Query query, http::Readiness& readiness)
    : environment_(environment),
      query_(std::move(query)),
      readiness_(readiness),
      job_(
          "query", query_.name, [this](worker::Job&, const std::atomic<bool>& stopping) { return run(stopping); },
          readiness) {
  readiness_.set("query " + query_.name, "starting");
  job_.start();
  if (query_.keep == 0) return;
  const auto keep = [this](worker::Job& job, const std::atomic<bool>& stopping) {
    return keep_results(environment_, query_, job, stopping);
  };
  keeper_.emplace("query", query_.name + " (keep)", keep, readiness).start();
}

std::vector<worker::Job*> QueryJob::jobs() { return keeper_ ? std::vector{&job_, &*keeper_} : std::vector{&job_}; }

void QueryJob::stop() {
  for (worker::Job* job : jobs()) {
    job->ask_to_stop();
    job->join();
    readiness_.clear("query " + job->name());
  }
}

Status QueryJob::run(const std::atomic<bool>& stop) {
  // An instance that cannot run the query must not be given it.
  keeps_to_sites_ = TAKE(check_select(query_, environment_.data, stop));
  TRY(wait_for_topics(stop));
  if (stop) return Ok{};
  const auto member = TAKE(join());
  Status status = follow(*member, stop);
  run_tasks({});
  return status;
}

// A topic appears with the first event of its stream, which may take long.
Status QueryJob::wait_for_topics(const std::atomic<bool>& stop) {
  const auto reader = TAKE(open_reader(environment_.kafka, query_));
  for (Status found = look_at_topics(*reader); !found && !stop; found = look_at_topics(*reader)) {
    job_.set_state("waiting", found.error().what);
    worker::wait_for(seconds(1), stop);
  }
  return Ok{};
}

Result<std::unique_ptr<KafkaReader>> QueryJob::join() const {
  KafkaSettings settings = environment_.kafka;
  settings.properties.insert(settings.properties.begin(),
                             {{"session.timeout.ms", std::to_string(to_millis(session_timeout))},
                              {"heartbeat.interval.ms", "1000"},
                              {"reconnect.backoff.max.ms", "1000"}});
  return KafkaReader::open(settings, std::string(members_prefix) + query_.name, {query_.sources.front().topic});
}

// Tasks go on during a rebalance, and while the group's coordinator is unreachable.
Status QueryJob::follow(KafkaReader& member, const std::atomic<bool>& stop) {
  Status topics = Ok{};
  std::vector<Record> none;
  for (Instant looked = io::boottime_now(); !stop;) {
    member.poll(1, 1, milliseconds(100), none);
    TRY(member.usable());
    confirmed_ = member.joined();
    if (confirmed_) run_tasks(member.assigned());
    if (!topics)
      job_.set_state("waiting", topics.error().what);
    else if (!tasks_.empty())
      job_.set_state("assigned", "");
    else if (confirmed_)
      job_.set_state("standby", "another instance runs it");
    else
      job_.set_state("waiting",
                     member.problem().empty() ? "joining its group" : "joining its group: " + member.problem());
    if (io::boottime_now() - looked < (topics ? topics_interval : seconds(1))) continue;
    topics = look_at_topics(member);
    looked = io::boottime_now();
  }
  return Ok{};
}

// Stops the tasks if partitions were added; they start again with all of them.
Status QueryJob::look_at_topics(KafkaReader& reader) {
  const auto inputs = TAKE(input_partitions(reader, query_));
  std::map<std::string, std::int64_t> partitions;
  for (const Source& source : query_.sources) partitions[source.topic] = count_partitions(inputs, source);
  TRY(check_inputs_align(query_, partitions));
  std::size_t table_partitions = 0;
  for (const TableSpec& table : query_.tables) {
    const auto places = table.topic.empty() ? std::vector<Place>() : reader.partitions(table.topic);
    // If the topic comes back, the tasks read it from its start.
    if (!places && places.error().code == Code::not_found) table_partitions_ = 0;
    if (!places) return places.error();
    table_partitions += places->size();
  }
  if (inputs != inputs_ || table_partitions != table_partitions_) run_tasks({});
  inputs_ = inputs;
  table_partitions_ = table_partitions;
  return Ok{};
}

Assignment QueryJob::assignment(std::int32_t number) const {
  Assignment task{environment_, query_, std::nullopt, inputs_, count_partitions(inputs_, query_.sources.front())};
  task.keeps_to_sites = keeps_to_sites_;
  if (!query_.split) return task;
  task.partition = number;
  std::erase_if(task.inputs, [&](const Place& place) { return place.partition != number; });
  return task;
}

void QueryJob::run_tasks(const std::vector<Place>& assigned) {
  const std::int32_t count = query_.split ? count_partitions(inputs_, query_.sources.front()) : 1;
  std::set<std::int32_t> wanted;
  for (const Place& place : assigned)
    if (place.partition < count) wanted.insert(place.partition);
  Tasks kept, lost;
  for (const auto& task : tasks_) (wanted.contains(task.first) ? kept : lost).insert(task);
  for (const auto& [number, task] : lost) task->ask_to_stop();
  for (const auto& [number, task] : lost) task->stop();
  for (const std::int32_t number : wanted)
    if (!kept.contains(number))
      kept[number] = std::make_shared<TaskJob>(assignment(number), totals_, confirmed_, readiness_);
  tasks_ = std::move(kept);
  shown_.store(tasks_);
}

}  // namespace edgelog::streams
