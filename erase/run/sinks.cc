// The sinks as a store. They follow the requests themselves, so it only waits for their reports and says what is left.
#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "common/text/connect_marks.h"
#include "erase/log/finder.h"
#include "erase/run/remains.h"
#include "erase/run/rights.h"
#include "erase/run/sink_lines.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/sink_databases.h"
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

std::string copied_by(const std::string& sink, const std::string& topic) {
  return fmt::format("What the sink {} has copied of {}", sink, topic);
}

bool is_of_database(const SinkReport& report) {
  return report.target == SinkReport::Target::own_table || report.target == SinkReport::Target::owners_table;
}

class SinkStore final : public Store {
 public:
  explicit SinkStore(const Act& act) : act_(act), cluster_(act.cluster), topics_(act.topics) {}

  Status preview(Preview& preview) override;
  // It shows progress, and waits at most half a minute for a sink that does not begin.
  Status obey(Outcome& outcome) override;

 private:
  struct Awaited {
    std::string sink, topic;
    std::vector<Range> results = {};  // the log of a query's topic, with its corrections
    Instant busy_at = io::boottime_now();
  };

  void note_database(const SinkDatabase& database);
  void add_former_databases(Outcome& outcome) const;
  Status read_reports();
  Status find_sinks(Outcome& outcome);
  Status wait(Outcome& outcome);
  Status add_consumer(const Group& group, const std::string& topic, Outcome& outcome);
  Result<bool> must_answer(const Group& group, const std::string& sink);
  void add_former_sinks(Outcome& outcome);
  bool lacks_corrections(const Awaited& awaited) const;
  const Job* announced(const std::string& sink) const;
  bool is_running(const std::string& sink) const;
  bool has_left(const std::string& sink, const std::string& topic) const;
  bool is_deleted(const std::string& topic) const { return !cluster_.topic(topic); }
  bool deletes_in_former(const std::string& topic) const;
  bool answers_for_former(const std::string& sink, const std::string& topic) const;
  bool has_obeyed_all(const SinkReport& report) const;
  Result<bool> has_copied_to_database(const Group& group, const std::string& topic);
  std::vector<lake::Request> requests_of(const std::string& topic) const;
  std::vector<SinkReport> reports_of(const Awaited& awaited, std::size_t partitions) const;
  // True once it has its lines.
  bool settle(Awaited& awaited, bool is_late, Outcome& outcome);
  std::string obstacle_of(const Awaited& awaited, const std::vector<SinkReport>& reports) const;

  const Act& act_;
  Cluster& cluster_;
  std::vector<std::string> topics_;  // For one without a request, its sinks are only listed.
  Follower follower_{cluster_, workers_topic};
  Announcements announcements_;
  std::vector<Worker> workers_;
  std::vector<Group> groups_;
  std::map<std::string, SinkReport> reports_;  // by their keys
  // By sink and topic. The last one is the present one.
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> databases_;
  std::vector<Awaited> awaited_;
};

std::vector<lake::Request> SinkStore::requests_of(const std::string& topic) const {
  std::vector<lake::Request> requests = act_.requests;
  std::erase_if(requests, [&](const lake::Request& request) { return request.topic != topic; });
  return requests;
}

void SinkStore::note_database(const SinkDatabase& database) {
  constexpr std::size_t urls_max = 100;
  if (databases_.size() >= sink_reports_max || !std::ranges::contains(topics_, database.topic)) return;
  std::vector<std::string>& urls = databases_[{database.sink, database.topic}];
  std::erase(urls, database.url);
  if (urls.size() < urls_max) urls.push_back(database.url);
}

void SinkStore::add_former_databases(Outcome& outcome) const {
  for (const auto& [copy, urls] : databases_)
    for (const std::string& url : std::span(urls).first(urls.size() - 1))
      outcome.add_step(fmt::format("{} to {}", copied_by(copy.first, copy.second), url),
                       "it now has another `database`, so delete the rows there yourself");
}

Status SinkStore::read_reports() {
  const Reader::Visit take = [this](const EventView& record) {
    announcements_.add(record);
    if (const auto database = sink_database_in(record)) note_database(*database);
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

const Job* SinkStore::announced(const std::string& sink) const {
  const Job* found = nullptr;
  for (const Worker& worker : workers_)
    for (const Job& job : worker.connectors)
      if (job.kind == "sink" && job.name == sink && (found == nullptr || job.has_problem())) found = &job;
  return found;
}

// A sink is no member of its group while none of its topics exists.
bool SinkStore::is_running(const std::string& sink) const {
  const auto group = std::ranges::find(groups_, std::string(lake::group_prefix) + sink, &Group::name);
  if (group != groups_.end() && !group->members.empty()) return true;
  const auto waits_for_topics = [&](const Job& job) {
    return job.kind == "sink" && job.name == sink &&
           std::ranges::all_of(job.topics, [this](const std::string& topic) { return is_deleted(topic); });
  };
  return std::ranges::any_of(workers_, [&](const Worker& worker) {
    return worker.state == WorkerState::running && !worker.stopped &&
           std::ranges::any_of(worker.connectors, waits_for_topics);
  });
}

bool SinkStore::has_left(const std::string& sink, const std::string& topic) const {
  const Job* const job = is_running(sink) ? announced(sink) : nullptr;
  return job != nullptr && !job->topics.empty() && !std::ranges::contains(job->topics, topic);
}

// Whether the act takes all that it should from the table of a topic that its sink no longer reads. That table gets
// neither a replacement's rows nor the results that an undo corrects.
bool SinkStore::deletes_in_former(const std::string& topic) const {
  if (act_.is_replacement() || requests_of(topic).empty()) return false;
  return act_.is_erasure() || !std::ranges::contains(act_.lakes.queries(), topic, &cli::QueryLink::to);
}

// A deleted topic takes the group's offsets along, so only the sink's earlier reports tell that it has a table.
bool SinkStore::answers_for_former(const std::string& sink, const std::string& topic) const {
  if (reports_.contains(key_of({sink, topic, former_topic_partition}))) return true;
  const auto earlier = reports_.find(key_of(SinkReport{sink, topic, 0}));
  return is_deleted(topic) && !has_left(sink, topic) && earlier != reports_.end() && is_of_database(earlier->second);
}

bool SinkStore::has_obeyed_all(const SinkReport& report) const {
  return std::ranges::all_of(requests_of(report.topic),
                             [&](const lake::Request& request) { return has_obeyed(report, request); });
}

Result<bool> SinkStore::has_copied_to_database(const Group& group, const std::string& topic) {
  const auto stored = TAKE(read_offset_metadata(cluster_, group.name));
  return std::ranges::any_of(stored, [&](const OffsetMetadata& offset) {
    return offset.topic == topic && offset.text == text::database_sink_metadata;
  });
}

// Kafka Connect names its groups likewise. A webhook that is down has nothing to delete, and obeys when it starts.
Result<bool> SinkStore::must_answer(const Group& group, const std::string& sink) {
  if (!group.members.empty() && announced(sink) != nullptr) return true;
  const auto stored = TAKE(read_offset_metadata(cluster_, group.name));
  return std::ranges::count(stored, text::database_sink_metadata, &OffsetMetadata::text) > 0;
}

Status SinkStore::add_consumer(const Group& group, const std::string& topic, Outcome& outcome) {
  if (!group.name.starts_with(lake::group_prefix)) {
    outcome.add_step(fmt::format("What the consumer group {} has read of {}", group.name, topic),
                     "ask its owner to erase that");
    return Ok{};
  }
  const std::string sink = group.name.substr(lake::group_prefix.size());
  // A group keeps its offsets in a topic that its sink no longer reads.
  const bool is_former = has_left(sink, topic) || is_deleted(topic);
  const auto answers = TAKE(is_former ? has_copied_to_database(group, topic) : must_answer(group, sink));
  const std::vector<lake::Request> requests = requests_of(topic);
  const bool searches = is_former ? deletes_in_former(topic) : !requests.empty();
  if (!searches || !(answers || (is_former && answers_for_former(sink, topic)))) {
    outcome.add_step(copied_by(sink, topic), "delete the rows in its database or service");
    return Ok{};
  }
  Awaited& awaited = awaited_.emplace_back(Awaited{sink, topic});
  if (!is_former && requests.front().results) awaited.results = TAKE(whole_log(cluster_, topic));
  return Ok{};
}

// A report outlasts the group of a sink that was removed, and the offsets in a topic that a sink has left.
void SinkStore::add_former_sinks(Outcome& outcome) {
  for (const SinkReport& report : std::views::values(reports_)) {
    const auto group = std::ranges::find(groups_, std::string(lake::group_prefix) + report.sink, &Group::name);
    if (group != groups_.end() && is_consumer_of(*group, report.topic)) continue;
    const bool is_former = reports_.contains(key_of({report.sink, report.topic, former_topic_partition}));
    if (report.partition != (is_former ? former_topic_partition : 0)) continue;
    const bool exists = group != groups_.end() || is_running(report.sink);
    if (exists && answers_for_former(report.sink, report.topic) && deletes_in_former(report.topic))
      awaited_.push_back({report.sink, report.topic});
    else
      outcome.add_step(copied_by(report.sink, report.topic),
                       "it no longer reads that topic, so delete the rows yourself");
  }
}

Status SinkStore::find_sinks(Outcome& outcome) {
  const Status read = read_reports();
  for (const Group& group : groups_)
    for (const std::string& topic : topics_)
      if (is_consumer_of(group, topic)) TRY(add_consumer(group, topic, outcome));
  add_former_sinks(outcome);
  return read;
}

std::vector<SinkReport> SinkStore::reports_of(const Awaited& awaited, std::size_t partitions) const {
  SinkReport former{awaited.sink, awaited.topic, former_topic_partition};
  if (const auto found = reports_.find(key_of(former)); found != reports_.end()) former = found->second;
  if (partitions == 0 || has_left(awaited.sink, awaited.topic) ||
      (deletes_in_former(awaited.topic) && has_obeyed_all(former)))
    return {former};
  std::vector<SinkReport> reports;
  for (SinkReport wanted{awaited.sink, awaited.topic}; reports.size() < partitions; ++wanted.partition) {
    const auto found = reports_.find(key_of(wanted));
    reports.push_back(found == reports_.end() ? wanted : found->second);
  }
  return reports;
}

// The rows of open windows go only with their query's corrections.
bool SinkStore::lacks_corrections(const Awaited& awaited) const {
  const auto group = std::ranges::find(groups_, std::string(lake::group_prefix) + awaited.sink, &Group::name);
  return std::ranges::any_of(awaited.results, [&](const Range& range) {
    const auto has_passed = [&](const Position& position) {
      return position.topic == awaited.topic && position.partition == range.partition && position.committed >= range.to;
    };
    return range.size() > 0 && (group == groups_.end() || std::ranges::none_of(group->positions, has_passed));
  });
}

std::string SinkStore::obstacle_of(const Awaited& awaited, const std::vector<SinkReport>& reports) const {
  if (!is_running(awaited.sink))
    return fmt::format(
        "it is not running; start it, or if you have removed it, delete its rows yourself and run `edgelog group "
        "delete {}{}`",
        lake::group_prefix, awaited.sink);
  for (const SinkReport& report : reports)
    if (!report.problem.empty()) return report.problem;
  if (std::ranges::any_of(reports, &SinkReport::is_busy)) return "it is still searching its table";
  if (const Job* const job = announced(awaited.sink); job != nullptr && job->has_problem()) return job->reason;
  if (reports.front().is_of_former_topic() && !is_deleted(awaited.topic))
    return "it no longer reads that topic, and does not answer for it; add the topic to its `topics` again";
  if (!reports.front().obeyed.empty() && lacks_corrections(awaited)) return "it has yet to store the corrected results";
  return fmt::format("it does not answer; it needs version 0.10, and the rights to read {} and to write {}",
                     lake::erasures_topic, workers_topic);
}

bool SinkStore::settle(Awaited& awaited, bool is_late, Outcome& outcome) {
  const auto topic = cluster_.topic(awaited.topic);
  const auto reports = reports_of(awaited, topic ? topic->partitions.size() : 0);
  const std::vector<lake::Request> requests = requests_of(awaited.topic);
  const bool has_answered = std::ranges::all_of(reports, [this](const SinkReport& one) { return has_obeyed_all(one); });
  const bool gets_corrections =
      reports.front().target == SinkReport::Target::own_table && !reports.front().is_of_former_topic();
  if (has_answered && (!gets_corrections || !lacks_corrections(awaited))) {
    add_sink_lines(act_, reports, requests, outcome);
    return true;
  }
  const auto searches = [](const SinkReport& report) { return report.is_busy && report.problem.empty(); };
  const Job* const job = announced(awaited.sink);
  const bool catches_up = has_answered && (job == nullptr || !job->has_problem());
  if (is_running(awaited.sink) && (catches_up || std::ranges::any_of(reports, searches)))
    awaited.busy_at = io::boottime_now();
  if (!is_late && io::boottime_now() - awaited.busy_at < sink_start_timeout) return false;
  outcome.failures.push_back(fmt::format("the sink {} may still have rows of {}: {}", awaited.sink, awaited.topic,
                                         obstacle_of(awaited, reports)));
  return true;
}

Status SinkStore::wait(Outcome& outcome) {
  const Instant until = io::boottime_now() + act_.timeout;
  for (Status read = Ok{};; read = read_reports()) {
    const bool is_late = io::boottime_now() >= until;
    std::vector<Awaited> left;
    for (Awaited& awaited : awaited_)
      if (!settle(awaited, is_late, outcome)) left.push_back(awaited);
    awaited_ = std::move(left);
    if (awaited_.empty()) return outcome.failures.empty() ? Status(Ok{}) : read;
    show_progress(printable(
        fmt::format("Waiting for the sink {} to delete the rows of {}", awaited_[0].sink, awaited_[0].topic)));
    cluster_.pause(milliseconds(300));
  }
}

// A login that may not change rights can still wait, and a sink that lacks its right is then named.
Status SinkStore::obey(Outcome& outcome) {
  static_cast<void>(let_sinks_read_requests(cluster_));
  const Status refreshed = cluster_.retrying([this] { return cluster_.refresh(); });
  if (act_.is_erasure()) topics_.append_range(unnamed_letter_topics(act_));
  for (const Status& step : {refreshed, find_sinks(outcome), wait(outcome)})
    if (!step) outcome.failures.push_back("a sink may have been overlooked: " + step.error().what);
  add_former_databases(outcome);
  return Ok{};
}

// Only the sink can count its rows.
Status SinkStore::preview(Preview& preview) {
  for (const Group& group : act_.lakes.groups())
    for (const std::string& topic : topics_)
      if (group.name.starts_with(lake::group_prefix) && is_consumer_of(group, topic))
        preview.lines.push_back(
            fmt::format("If the sink {} has created a table for {}, it would delete these events there, "
                        "also those that the log no longer has. They are not counted.",
                        group.name.substr(lake::group_prefix.size()), topic));
  return Ok{};
}

}  // namespace

std::unique_ptr<Store> store_of_sinks(const Act& act) { return std::make_unique<SinkStore>(act); }

Result<std::set<std::string>> topics_in_databases(Cluster& cluster) {
  std::set<std::string> topics;
  const Reader::Visit take = [&](const EventView& record) {
    const auto report = sink_report_in(record);
    if (report && is_of_database(*report) && topics.size() < sink_reports_max) topics.insert(report->topic);
    return true;
  };
  Follower follower(cluster, workers_topic);
  TRY(cluster.retrying([&] { return follower.read_on(take); }));
  return topics;
}

}  // namespace edgelog::ops::erasing
