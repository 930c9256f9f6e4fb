#include "cli/erase/sinks.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/erase/rights.h"
#include "cli/erase/sink_lines.h"
#include "common/text/connect_marks.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/model/announcements.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

constexpr Duration sink_start_timeout = seconds(30);
constexpr std::size_t sink_reports_max = 100'000;

bool is_consumer_of(const Group& group, const std::string& topic) {
  const bool is_lake = group.name.starts_with(lake::group_prefix) && group.name.ends_with(lake::group_suffix);
  if (is_lake || is_source_group(group.name) || group.name.starts_with(cli::query_group_prefix) || group.internal())
    return false;
  return std::ranges::count(group.positions, topic, &Position::topic) + std::ranges::count(group.topics, topic) > 0;
}

class SinkWait {
 public:
  SinkWait(Cluster& cluster, const SinkSearch& search)
      : cluster_(cluster), topics_(search.topics), undoes_replay_(search.undoes_replay) {}

  Status read_requests(const std::vector<std::string>& ids);
  Status find_sinks();
  Status wait(Duration timeout);
  SinkOutcomes& outcomes() { return outcomes_; }

 private:
  struct Awaited {
    std::string sink, topic;
    Instant busy_at = io::boottime_now();
  };

  Status read_reports();
  Status add_consumer(const Group& group, const std::string& topic);
  Result<bool> must_answer(const Group& group, const std::string& sink);
  void add_former_sinks();
  void add_copy(const std::string& sink, const std::string& topic, std::string step);
  const Job* announced(const std::string& sink) const;
  bool has_members(const std::string& sink) const;
  std::vector<lake::Request> requests_of(const std::string& topic) const;
  std::vector<SinkReport> reports_of(const Awaited& awaited, std::size_t partitions) const;
  // True once it has its lines.
  bool settle(Awaited& awaited, bool is_late);
  std::string obstacle_of(const Awaited& awaited, const std::vector<SinkReport>& reports) const;

  Cluster& cluster_;
  const std::vector<std::string> topics_;
  const bool undoes_replay_;
  std::vector<lake::Request> requests_;
  Follower follower_{cluster_, workers_topic};
  Announcements announcements_;
  std::vector<Worker> workers_;
  std::vector<Group> groups_;
  std::map<std::string, SinkReport> reports_;  // by their keys
  std::vector<Awaited> awaited_;
  SinkOutcomes outcomes_;
};

Status SinkWait::read_requests(const std::vector<std::string>& ids) {
  cli::ErasureTopic stored(cluster_);
  TRY(cluster_.retrying([this] { return cluster_.refresh(); }));
  TRY(stored.catch_up());
  for (const std::string& id : ids) {
    if (!stored.requests().contains(id))
      return Error{Code::not_found, fmt::format("{} lacks the request {}", lake::erasures_topic, id)};
    requests_.push_back(stored.requests().at(id));
  }
  return Ok{};
}

std::vector<lake::Request> SinkWait::requests_of(const std::string& topic) const {
  std::vector<lake::Request> requests = requests_;
  std::erase_if(requests, [&](const lake::Request& request) { return request.topic != topic; });
  return requests;
}

Status SinkWait::read_reports() {
  const Reader::Visit take = [this](const EventView& record) {
    announcements_.add(record);
    const auto report = sink_report_in(record);
    if (report && reports_.size() < sink_reports_max && std::ranges::count(topics_, report->topic) > 0)
      reports_.insert_or_assign(key_of(*report), *report);
    return true;
  };
  const Status listed = read_all_groups(cluster_, groups_);
  TRY(cluster_.retrying([&] { return follower_.read_on(take); }));
  announcements_.note_read(io::wall_now().value());
  workers_ = announcements_.workers();
  return listed;
}

const Job* SinkWait::announced(const std::string& sink) const {
  const Job* found = nullptr;
  for (const Worker& worker : workers_)
    for (const Job& job : worker.connectors)
      if (job.kind == "sink" && job.name == sink && (found == nullptr || job.has_problem())) found = &job;
  return found;
}

bool SinkWait::has_members(const std::string& sink) const {
  const auto group = std::ranges::find(groups_, std::string(lake::group_prefix) + sink, &Group::name);
  return group != groups_.end() && !group->members.empty();
}

// Kafka Connect names its groups likewise. A webhook that is down has nothing to delete, and obeys when it starts.
Result<bool> SinkWait::must_answer(const Group& group, const std::string& sink) {
  if (!group.members.empty() && announced(sink) != nullptr) return true;
  const auto stored = TAKE(read_offset_metadata(cluster_, group.name));
  return std::ranges::count(stored, text::database_sink_metadata, &OffsetMetadata::text) > 0;
}

void SinkWait::add_copy(const std::string& sink, const std::string& topic, std::string step) {
  outcomes_.remainders.push_back(
      {fmt::format("What the sink {} has copied of {}", sink, topic), Remainder::End::by_step, std::move(step)});
}

Status SinkWait::add_consumer(const Group& group, const std::string& topic) {
  if (!group.name.starts_with(lake::group_prefix)) {
    outcomes_.remainders.push_back({fmt::format("What the consumer group {} has read of {}", group.name, topic),
                                    Remainder::End::by_step, "ask its owner to erase that"});
    return Ok{};
  }
  const std::string sink = group.name.substr(lake::group_prefix.size());
  const auto answers = TAKE(must_answer(group, sink));
  // A group keeps its offsets in a topic that its sink no longer reads.
  const Job* const job = group.members.empty() ? nullptr : announced(sink);
  const bool has_left = job != nullptr && !job->topics.empty() && std::ranges::count(job->topics, topic) == 0;
  if (answers && !has_left && cluster_.topic(topic) && !requests_of(topic).empty())
    awaited_.push_back({sink, topic});
  else
    add_copy(sink, topic, "delete the rows in its database or service");
  return Ok{};
}

// A report outlasts the group of a sink that was removed.
void SinkWait::add_former_sinks() {
  for (const auto& [key, report] : reports_) {
    const auto group = std::ranges::find(groups_, std::string(lake::group_prefix) + report.sink, &Group::name);
    if (report.partition == 0 && (group == groups_.end() || !is_consumer_of(*group, report.topic)))
      add_copy(report.sink, report.topic, "it no longer reads that topic, so delete the rows yourself");
  }
}

Status SinkWait::find_sinks() {
  const Status read = read_reports();
  for (const Group& group : groups_)
    for (const std::string& topic : topics_)
      if (is_consumer_of(group, topic)) TRY(add_consumer(group, topic));
  add_former_sinks();
  return read;
}

std::vector<SinkReport> SinkWait::reports_of(const Awaited& awaited, std::size_t partitions) const {
  std::vector<SinkReport> reports;
  for (SinkReport wanted{awaited.sink, awaited.topic}; reports.size() < partitions; ++wanted.partition) {
    const auto found = reports_.find(key_of(wanted));
    reports.push_back(found == reports_.end() ? wanted : found->second);
  }
  return reports;
}

std::string SinkWait::obstacle_of(const Awaited& awaited, const std::vector<SinkReport>& reports) const {
  if (!has_members(awaited.sink))
    return fmt::format(
        "it is not running; start it, or if you have removed it, delete its rows yourself and run `edgelog group "
        "delete {}{}`",
        lake::group_prefix, awaited.sink);
  for (const SinkReport& report : reports)
    if (!report.problem.empty()) return report.problem;
  if (std::ranges::any_of(reports, &SinkReport::is_busy)) return "it is still searching its table";
  if (const Job* const job = announced(awaited.sink); job != nullptr && job->has_problem()) return job->reason;
  return fmt::format("it does not answer; it needs version 0.10, and the rights to read {} and to write {}",
                     lake::erasures_topic, workers_topic);
}

bool SinkWait::settle(Awaited& awaited, bool is_late) {
  const auto topic = cluster_.topic(awaited.topic);
  const auto reports = reports_of(awaited, std::max<std::size_t>(1, topic ? topic->partitions.size() : 0));
  const std::vector<lake::Request> requests = requests_of(awaited.topic);
  const auto has_obeyed_all = [&](const SinkReport& report) {
    return std::ranges::all_of(requests, [&](const lake::Request& request) { return has_obeyed(report, request); });
  };
  if (std::ranges::all_of(reports, has_obeyed_all)) {
    add_sink_lines(reports, requests, undoes_replay_, outcomes_);
    return true;
  }
  const auto searches = [](const SinkReport& report) { return report.is_busy && report.problem.empty(); };
  if (has_members(awaited.sink) && std::ranges::any_of(reports, searches)) awaited.busy_at = io::boottime_now();
  if (!is_late && io::boottime_now() - awaited.busy_at < sink_start_timeout) return false;
  outcomes_.failures.push_back(fmt::format("the sink {} may still have rows of {}: {}", awaited.sink, awaited.topic,
                                           obstacle_of(awaited, reports)));
  return true;
}

Status SinkWait::wait(Duration timeout) {
  const Instant until = io::boottime_now() + timeout;
  for (Status read = Ok{};; read = read_reports()) {
    const bool is_late = io::boottime_now() >= until;
    std::vector<Awaited> left;
    for (Awaited& awaited : awaited_)
      if (!settle(awaited, is_late)) left.push_back(awaited);
    awaited_ = std::move(left);
    if (awaited_.empty()) return outcomes_.failures.empty() ? Status(Ok{}) : read;
    show_progress(printable(
        fmt::format("Waiting for the sink {} to delete the rows of {}", awaited_[0].sink, awaited_[0].topic)));
    cluster_.pause(milliseconds(300));
  }
}

}  // namespace

// A login that may not change rights can still wait, and a sink that lacks its right is then named.
SinkOutcomes await_sinks(Cluster& cluster, const SinkSearch& search, Duration timeout) {
  static_cast<void>(let_sinks_read_requests(cluster));
  SinkWait sinks(cluster, search);
  for (const Status& step : {sinks.read_requests(search.ids), sinks.find_sinks(), sinks.wait(timeout)})
    if (!step) sinks.outcomes().failures.push_back("a sink may have been overlooked: " + step.error().what);
  return std::move(sinks.outcomes());
}

Result<std::vector<std::string>> preview_sinks(Cluster& cluster, const std::vector<std::string>& topics) {
  std::vector<Group> groups;
  TRY(read_all_groups(cluster, groups));
  std::vector<std::string> lines;
  for (const Group& group : groups)
    for (const std::string& topic : topics)
      if (group.name.starts_with(lake::group_prefix) && is_consumer_of(group, topic))
        lines.push_back(
            fmt::format("If the sink {} has created a table for {}, it would delete these events there, "
                        "also those that the log no longer has. They are not counted.",
                        group.name.substr(lake::group_prefix.size()), topic));
  return lines;
}

}  // namespace edgelog::ops::erasing
