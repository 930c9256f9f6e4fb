#include "ops/model/flow_steps.h"

#include <fmt/core.h>

#include "common/text/job_warning.h"
#include "ops/model/alerts.h"
#include "ops/model/announcements.h"
#include "ops/model/format.h"
#include "ops/model/group_lag.h"
#include "ops/model/loss_alerts.h"
#include "ops/model/workers.h"

namespace edgelog::ops {
namespace {

// A consumer that assigns itself its partitions is no member of its group, and commits every few seconds.
constexpr std::int64_t unattended_after_ms = 15'000;
constexpr std::string_view query_group_prefix = "edgelog-streams.", connector_group_prefix = "connect-";

using StepKey = std::pair<PartKind, std::string>;

// A lake's survey and catalog are jobs of their own, with the names LAKE.sites and LAKE.catalog.
StepKey step_key_of(const Job& job, bool is_query) {
  if (is_query) return {PartKind::query, job.name};
  if (job.kind == "source") return {PartKind::source, job.name};
  if (job.kind == "lake") return {PartKind::lake, job.name};
  if (job.kind == "survey" || job.kind == "catalog") return {PartKind::lake, job.name.substr(0, job.name.rfind('.'))};
  return {PartKind::sink, job.name};
}

void add_job_state(FlowPart& part, const Job& job) {
  const bool is_helper = job.name != part.name;
  const std::string reason = job.reason.empty() ? "it is " + job.state : job.reason;
  if (job.has_problem() && is_helper)
    part.warning = fmt::format("{}: {}", job.name, reason);
  else if (job.has_problem())
    part.fault = reason;
  else if (job.reason.starts_with(text::job_warning))
    part.warning = job.reason.substr(text::job_warning.size());
  if (is_helper) return;
  add_known(part.events_per_s, job.records_per_s);
  add_known(part.lag, part.kind == PartKind::source ? std::int64_t{unknown} : job.lag);
}

void add_job_links(FlowStep& step, const Job& job) {
  FlowPart& part = step.part;
  if (job.name != part.name) return;
  step.reads.insert(job.topics.begin(), job.topics.end());
  step.tables.insert(job.tables.begin(), job.tables.end());
  if (part.kind == PartKind::source && !job.inputs.empty()) part.detail = "table " + job.inputs.front();
  if (part.kind == PartKind::query && !job.window.empty()) part.detail = "window " + job.window;
  if (part.kind == PartKind::sink) part.detail = url_without_secrets(job.output);
  const bool writes_topic = part.kind == PartKind::source || part.kind == PartKind::query;
  if (writes_topic && !job.output.empty()) step.writes.insert(job.output);
}

// A service that dies at its first event commits no offset, so it has no lag, and the log soon drops its group.
void examine_declared_service(const Snapshot& snapshot, FlowPart& part) {
  const Group* group = find_named(snapshot.groups, part.name);
  if (group == nullptr) {
    const bool knows_all_groups = snapshot.unreadable.size() <= snapshot.unreadable_losses;
    if (knows_all_groups) part.fault = "no consumer is running, or its group.id is not this name";
    return;
  }
  const auto is_committed = [](const Position& position) { return position.committed >= 0; };
  if (group->lag >= 0 || std::ranges::any_of(group->positions, is_committed)) return;
  const auto has_events = [&](const std::string& name) {
    const Topic* topic = find_named(snapshot.topics, name);
    return topic != nullptr && std::ranges::any_of(topic->partitions, [](const auto& one) { return one.events() > 0; });
  };
  if (group->state == "empty")
    part.fault = "no consumer is running, and none has ever committed an offset";
  else if (std::ranges::any_of(group->topics, has_events))
    part.warning = "its inputs have events, but it has not committed an offset yet";
}

std::vector<PartKind> kinds_of_reporter(const Loss& loss) {
  if (loss.of_agent()) return {PartKind::sites};
  if (loss.reporter == "query") return {PartKind::query};
  return {PartKind::source, PartKind::sink, PartKind::lake};
}

bool is_own_group(const Group& group) { return group.internal() || group.of_gateways || group.name == "edgelog-watch"; }

class FlowSteps {
 public:
  explicit FlowSteps(const Snapshot& snapshot) : snapshot_(snapshot) {}

  // A job that a watched worker has is described by those workers alone, so that a trial cannot mark it.
  std::vector<FlowStep> collect() {
    add_sites();
    add_running_jobs(true);
    add_jobs_of_silent_workers();
    add_running_jobs(false);
    for (const Group& group : snapshot_.groups)
      if (!is_own_group(group)) add_group(group);
    for (const auto& [group, topics] : snapshot_.service_outputs) add_outputs(group, topics);
    for (const Loss& loss : snapshot_.losses)
      if (is_alerting(loss, snapshot_.at_ms)) add_loss(loss);
    std::vector<FlowStep> steps;
    for (auto& [key, step] : steps_) steps.push_back(std::move(step));
    return steps;
  }

 private:
  FlowStep& step_at(const StepKey& key) {
    return steps_.try_emplace(key, FlowStep{{key.first, key.second}}).first->second;
  }

  void add_sites();
  void add_running_jobs(bool watched);
  void add_jobs_of_silent_workers();
  void add_group(const Group& group);
  void add_outputs(const std::string& group, const std::vector<std::string>& topics);
  void add_loss(const Loss& loss);
  StepKey key_of_group(const std::string& group) const;

  // Calls `visit` for each job of a snapshot or a worker whose step did not exist before this call.
  void visit_new_jobs(const auto& owner, auto visit) {
    std::set<StepKey> before;
    for (const auto& [key, step] : steps_) before.insert(key);
    for (const auto* jobs : {&owner.connectors, &owner.queries})
      for (const Job& job : *jobs)
        if (const StepKey key = step_key_of(job, jobs == &owner.queries); !before.contains(key)) visit(key, job);
  }

  const Snapshot& snapshot_;
  std::map<StepKey, FlowStep> steps_;
};

// In a large fleet some site is always offline. That is no reason to doubt every result.
void FlowSteps::add_sites() {
  if (snapshot_.agents.empty()) return;
  FlowStep& step = step_at({PartKind::sites, "sites"});
  const Totals totals = totals_of(snapshot_);
  const std::int64_t all = std::ssize(snapshot_.agents);
  std::int64_t stuck = 0;
  for (const Agent& agent : snapshot_.agents) {
    for (const Stream& stream : agent.report->streams)
      if (find_named(snapshot_.topics, stream.topic)) step.writes.insert(stream.topic);
    if (agent.connected()) add_known(step.part.events_per_s, agent.flow.sent_per_s);
    stuck += agent.state >= AgentState::blocked ? 1 : 0;
  }
  step.part.detail = fmt::format("{} of {} online", count_text(totals.online), count_text(all));
  step.part.lag = totals.backlog;
  if (gateways_of(snapshot_) == Gateways::gone)
    step.part.fault = "no gateway is running";
  else if (totals.online == 0)
    step.part.fault = "no agent is online";
  else if (stuck > 0)
    step.part.warning = plural(stuck, "agent") + " cannot deliver all events";
  else if (totals.online < all)
    step.part.warning = plural(all - totals.online, "agent") + " offline";
}

void FlowSteps::add_running_jobs(bool watched) {
  visit_new_jobs(snapshot_, [&](const StepKey& key, const Job& job) {
    if (job.watched != watched) return;
    add_job_links(step_at(key), job);
    add_job_state(step_at(key).part, job);
  });
}

void FlowSteps::add_jobs_of_silent_workers() {
  for (const Worker& worker : snapshot_.workers) {
    if (worker.state != WorkerState::silent) continue;
    visit_new_jobs(worker, [&](const StepKey& key, const Job& job) {
      add_job_links(step_at(key), job);
      step_at(key).part.fault =
          fmt::format("no status from its worker {} ({})", worker.name, silence_text(worker, snapshot_.at_ms));
    });
  }
}

// Kafka Connect names the groups of its sinks as we do. A source whose login is older than its own group uses a sink's.
StepKey FlowSteps::key_of_group(const std::string& group) const {
  if (group.starts_with(query_group_prefix)) return {PartKind::query, group.substr(query_group_prefix.size())};
  if (!group.starts_with(connector_group_prefix)) return {PartKind::service, group};
  const std::string name = group.substr(connector_group_prefix.size());
  if (is_source_group(group)) return {PartKind::source, name.substr(0, name.rfind('.'))};
  if (name.ends_with(".lake")) return {PartKind::lake, name.substr(0, name.rfind('.'))};
  const bool is_source = steps_.contains({PartKind::source, name}) && !steps_.contains({PartKind::sink, name});
  return {is_source ? PartKind::source : PartKind::sink, name};
}

// A group keeps the offsets of its former inputs, so the job's own word counts.
void FlowSteps::add_group(const Group& group) {
  const StepKey key = key_of_group(group.name);
  const bool is_job = steps_.contains(key);
  if (key.first == PartKind::source) {
    if (!is_job && !group.topics.empty()) step_at(key).writes.insert(group.topics.begin(), group.topics.end());
    return;
  }
  FlowStep& step = step_at(key);
  FlowPart& part = step.part;
  if (step.reads.empty())
    for (const std::string& topic : group.topics)
      if (find_named(snapshot_.topics, topic)) step.reads.insert(topic);
  part.group = group.name;
  if (group.lag >= 0) part.lag = group.lag;
  part.lag_ms = group.lag_ms;
  if (part.fault.empty() && !may_have_finished(snapshot_, group)) part.fault = fault_of_group(group);
  if (!is_job) part.detail = group.members.empty() ? "no consumers" : plural(std::ssize(group.members), "consumer");
}

void FlowSteps::add_outputs(const std::string& group, const std::vector<std::string>& topics) {
  const bool is_known = steps_.contains(key_of_group(group));
  FlowStep& step = step_at(key_of_group(group));
  step.writes.insert(topics.begin(), topics.end());
  if (!is_known) step.part.detail = "no consumer group";
  if (step.part.kind == PartKind::service) examine_declared_service(snapshot_, step.part);
}

// A part that rejects every event runs, and has no lag.
void FlowSteps::add_loss(const Loss& loss) {
  const std::string sentence = loss.is_gap() ? "events were lost" : "dead letters are arriving";
  for (const PartKind kind : kinds_of_reporter(loss)) {
    const auto found = steps_.find({kind, loss.of_agent() ? "sites" : loss.name});
    if (found == steps_.end() || !found->second.part.warning.empty()) continue;
    found->second.part.warning = fmt::format("{} ({}); `edgelog losses` lists them", sentence, loss.explanation());
  }
}

}  // namespace

bool may_have_finished(const Snapshot& snapshot, const Group& group) {
  const bool is_job = group.name.starts_with(query_group_prefix) || group.name.starts_with(connector_group_prefix);
  return group.state == "empty" && !is_job && !is_own_group(group) && !snapshot.service_outputs.contains(group.name);
}

std::string fault_of_group(const Group& group) {
  if (is_own_group(group)) return "";
  const bool has_waited = group.lag_ms < 0 || group.lag_ms > unattended_after_ms;
  if (group.state == "empty" && group.lag > 0 && has_waited)
    return fmt::format("no consumer is running; {}{} unread", lag_qualifier(group), plural(group.lag, "event"));
  if (group.expired > 0) return fmt::format("retention deleted {}", plural(group.expired, "unread event"));
  if (group.lag_ms > lagging_after_ms) return fmt::format("it is {} behind", duration_text(group.lag_ms));
  return "";
}

std::vector<FlowStep> steps_of(const Snapshot& snapshot) { return FlowSteps(snapshot).collect(); }

}  // namespace edgelog::ops
