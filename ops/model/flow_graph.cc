#include "ops/model/flow_graph.h"

#include <fmt/core.h>

#include "ops/model/flow_layout.h"
#include "ops/model/flow_steps.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t flow_steps_max = 500, unfolded_topics_max = 4;

// The steps that write and read one topic, by their indexes.
struct TopicUse {
  std::vector<std::size_t> writers, readers, lookers;  // The last read it as a lookup table.

  bool operator<(const TopicUse& other) const {
    return std::tie(writers, readers, lookers) < std::tie(other.writers, other.readers, other.lookers);
  }
};

bool is_internal_topic(const std::string& name) { return Topic{name}.internal(); }

// A log can have thousands of groups that somebody has used once.
std::vector<FlowStep> shown_steps(const Snapshot& snapshot, std::int64_t& omitted) {
  std::vector<FlowStep> steps = steps_of(snapshot);
  for (FlowStep& step : steps)
    for (auto* topics : {&step.reads, &step.tables, &step.writes}) std::erase_if(*topics, is_internal_topic);
  // A server's lake waits for the topics of meters, which most servers never get.
  for (FlowStep& step : steps)
    if (step.part.kind == PartKind::lake && step.part.fault.empty())
      std::erase_if(step.reads, [&](const std::string& name) { return !find_named(snapshot.topics, name); });
  std::erase_if(steps, [](const FlowStep& step) {
    return step.part.kind == PartKind::service && step.part.fault.empty() && step.reads.empty() && step.writes.empty();
  });
  if (steps.size() <= flow_steps_max) return steps;
  std::ranges::stable_sort(steps, {}, [](const FlowStep& step) {
    return std::pair(step.part.kind == PartKind::service && step.writes.empty(), step.part.fault.empty());
  });
  omitted = std::ssize(steps) - std::int64_t{flow_steps_max};
  steps.erase(steps.begin() + flow_steps_max, steps.end());
  return steps;
}

std::map<std::string, TopicUse> uses_of_topics(const std::vector<FlowStep>& steps) {
  std::map<std::string, TopicUse> uses;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    for (const std::string& topic : steps[i].writes) uses[topic].writers.push_back(i);
    for (const std::string& topic : steps[i].reads) uses[topic].readers.push_back(i);
    for (const std::string& topic : steps[i].tables)
      if (!steps[i].reads.contains(topic)) uses[topic].lookers.push_back(i);
  }
  return uses;
}

// A quiet topic proves nothing, so only its partitions give it a fault.
FlowPart part_of_topic(const Snapshot& snapshot, const std::string& name) {
  FlowPart part{.kind = PartKind::topic, .name = name, .topics = {name}};
  const Topic* topic = find_named(snapshot.topics, name);
  if (topic == nullptr) {
    part.warning = "it does not exist yet";
    return part;
  }
  part.events_per_s = topic->events_per_s;
  if (topic->cleanup == "compact") part.detail = "compacted";
  if (snapshot.command_topics.contains(name)) part.detail = "commands to the sites";
  if (const std::int64_t offline = topic->sum(&Partition::offline); offline > 0)
    part.fault = plural(offline, "partition") + " without a leader";
  else if (topic->sum(&Partition::under_replicated) > 0)
    part.warning = "it is under-replicated";
  return part;
}

// Takes topics that have the same use. If many of them have nothing of their own to show, those become one part.
std::vector<FlowPart> folded_topics(std::vector<FlowPart> topics) {
  const auto is_plain = [](const FlowPart& part) { return part.state() == "ok" && part.detail.empty(); };
  FlowPart folded;
  for (const FlowPart& part : topics) {
    if (!is_plain(part)) continue;
    folded.topics.push_back(part.name);
    add_known(folded.events_per_s, part.events_per_s);
  }
  if (folded.topics.size() <= unfolded_topics_max) return topics;
  folded.name = folded.topics.front();
  std::erase_if(topics, is_plain);
  topics.push_back(std::move(folded));
  return topics;
}

void add_topic_part(std::vector<FlowPart>& parts, FlowPart topic, const TopicUse& use) {
  const std::size_t index = parts.size();
  topic.from = use.writers;
  topic.to = use.readers;
  topic.to.insert(topic.to.end(), use.lookers.begin(), use.lookers.end());
  for (const std::size_t writer : topic.from) parts[writer].to.push_back(index);
  for (const std::size_t reader : topic.to) parts[reader].from.push_back(index);
  for (const std::size_t reader : use.lookers) parts[reader].lookups.push_back(index);
  parts.push_back(std::move(topic));
}

}  // namespace

std::string FlowPart::id() const { return kind == PartKind::sites ? name : fmt::format("{}/{}", kind_name(), name); }

std::string FlowPart::title() const {
  if (topics.size() > 1) return plural(std::ssize(topics), "topic");
  return kind == PartKind::sites ? name : fmt::format("{} {}", kind_name(), name);
}

std::string_view FlowPart::state() const {
  if (!fault.empty()) return "fault";
  if (!stale_behind.empty()) return "stale";
  return warning.empty() ? "ok" : "warning";
}

FlowGraph flow_of(const Snapshot& snapshot) {
  FlowGraph flow;
  const std::vector<FlowStep> steps = shown_steps(snapshot, flow.omitted);
  std::map<std::string, TopicUse> uses = uses_of_topics(steps);
  for (const Topic& topic : snapshot.topics) {
    if (topic.internal() || uses.contains(topic.name)) continue;
    if (topic.sum(&Partition::offline) > 0)
      uses.try_emplace(topic.name);
    else
      flow.unconnected.push_back(topic.name);
  }
  std::map<TopicUse, std::vector<FlowPart>> alike;
  for (const auto& [name, use] : uses) alike[use].push_back(part_of_topic(snapshot, name));
  std::vector<FlowPart> parts;
  for (const FlowStep& step : steps) parts.push_back(step.part);
  for (auto& [use, topics] : alike)
    for (FlowPart& topic : folded_topics(std::move(topics))) add_topic_part(parts, std::move(topic), use);
  flow.parts = laid_out(std::move(parts));
  return flow;
}

void describe(Document& out, const FlowGraph& flow) {
  const auto put_ids = [&](std::string_view name, const std::vector<std::size_t>& indexes) {
    std::vector<std::string> ids;
    for (const std::size_t index : indexes) ids.push_back(flow.parts[index].id());
    out.put_texts(name, ids);
  };
  out.put_rows("parts", flow.parts, [&](const FlowPart& part) {
    out.put("id", part.id());
    out.put("kind", part.kind_name());
    out.put("name", part.name);
    out.put("state", part.state());
    out.put("reason", part.fault.empty() ? part.warning : part.fault);
    out.put("detail", part.detail);
    out.put("group", part.group);
    out.put_texts("topics", part.topics);
    out.put_rate("events_per_s", part.events_per_s);
    out.put("lag", part.lag);
    out.put("lag_ms", part.lag_ms);
    put_ids("from", part.from);
    put_ids("lookups", part.lookups);
    put_ids("to", part.to);
    put_ids("stale_behind", part.stale_behind);
    out.put("column", part.column);
    out.put("chain", part.chain);
  });
  out.put_texts("unconnected_topics", flow.unconnected);
  out.put("omitted", flow.omitted);
}

}  // namespace edgelog::ops
