// Gathers the facts by which streams/query/admission.h judges a query's topics, as they will be after the plan.
#include <algorithm>

#include "cli/pipeline/job_effects.h"
#include "lake/reader/offers.h"
#include "ops/kafka/topics.h"
#include "streams/query/admission.h"

namespace edgelog::ops::applying {
namespace {

class PlannedTopics {
 public:
  PlannedTopics(const Planning& planning, const pipeline::Definition& before)
      : folder_(planning.folder), cluster_(planning.installation.cluster), before_(before) {}

  // Adds the reasons why a worker would not run it.
  Status judge(const streams::Query& query, std::vector<std::string>& obstacles) {
    const auto heed = [&](const Status& verdict, const std::string& more = "") {
      if (!verdict) obstacles.push_back(verdict.error().what + more);
    };
    const bool uses_previous = folder_.selects.at(query.name).uses_previous;
    for (const std::string& topic : query.windows ? query.topics() : std::vector<std::string>()) {
      const auto of_input = TAKE(policy(topic));
      const Status lasts = streams::check_input_lasts(query, topic, of_input);
      const auto is_exempt = TAKE(lasts || uses_previous ? Result<bool>(false) : is_in_lake(topic));
      if (!is_exempt) heed(lasts, "; topics.toml sets `retention` and `lake`");
    }
    const std::map<std::string, std::int64_t> partitions = partitions_of_inputs(query);
    heed(streams::check_inputs_align(query, partitions));
    if (!uses_previous) return Ok{};
    heed(check_writes_alone(query));
    const auto results = cluster_.topic(query.to);
    if (!results) return Ok{};
    if (!partitions.empty())
      heed(streams::check_results_align(query, std::ssize(results->partitions), partitions.begin()->second));
    const auto of_results = TAKE(policy(query.to));
    heed(streams::check_results_last(query, of_results));
    return Ok{};
  }

 private:
  using Settings = std::map<std::string, std::string>;

  TopicEntry stated(const std::string& topic) const {
    return folder_.topics.contains(topic) ? folder_.topics.at(topic) : TopicEntry{};
  }

  bool is_written_by_query(const std::string& topic) const {
    return std::ranges::any_of(folder_.jobs.queries, [&](const auto& entry) { return entry.second.to == topic; });
  }

  Status check_writes_alone(const streams::Query& query) const {
    for (const auto& [name, other] : folder_.jobs.queries)
      if (name != query.name && other.to == query.to &&
          streams::names_its_task(other, folder_.selects.at(name).uses_previous))
        return streams::shares_topic_of_previous(query, name);
    return Ok{};
  }

  // A query gives its topic what its readers need, and a source compacts its own. A planner may not ask the brokers
  // for their default retention, so that counts as Kafka's week.
  Result<Settings> unstated_settings(const std::string& topic) {
    if (!cluster_.topic(topic)) {
      if (is_written_by_query(topic)) return Settings();
      return folder_.jobs.creates(topic) ? Settings{{"cleanup.policy", "compact"}}
                                         : Settings{{"retention.ms", "604800000"}};
    }
    const auto stored = TAKE(topic_settings(cluster_, topic));
    Settings settings;
    for (const TopicSetting& setting : stored) settings[setting.name] = setting.value;
    return settings;
  }

  Result<streams::RetentionPolicy> policy(const std::string& topic) {
    if (const auto known = policies_.find(topic); known != policies_.end()) return known->second;
    auto settings = TAKE(unstated_settings(topic));
    if (const auto ms = stated(topic).retention_ms) settings["retention.ms"] = std::to_string(*ms > 0 ? *ms : -1);
    return policies_[topic] = streams::policy_of(std::move(settings));
  }

  // As streams::Lake::keeps(), which takes no table of results.
  Result<bool> is_in_lake(const std::string& topic) {
    if (folder_.definition.lake.contains(topic)) return !is_written_by_query(topic);
    if (before_.lake.contains(topic)) return false;
    auto offers = TAKE(read_offers_or_denial(cluster_));
    return !offers_of(std::move(offers), topic).empty();
  }

  // As far as they are known before the topics exist.
  std::map<std::string, std::int64_t> partitions_of_inputs(const streams::Query& query) const {
    std::map<std::string, std::int64_t> partitions;
    for (const std::string& name : query.topics()) {
      if (const auto wanted = stated(name).partitions)
        partitions[name] = *wanted;
      else if (const auto topic = cluster_.topic(name))
        partitions[name] = std::ssize(topic->partitions);
      else if (folder_.topics.contains(name) && !folder_.jobs.creates(name))
        partitions[name] = default_partitions;
    }
    return partitions;
  }

  const Folder& folder_;
  Cluster& cluster_;
  const pipeline::Definition& before_;
  std::map<std::string, streams::RetentionPolicy> policies_;
};

}  // namespace

Status check_topics_of_queries(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  PlannedTopics topics(planning, before);
  for (const auto& [name, query] : planning.folder.jobs.queries) TRY(topics.judge(query, plan.obstacles));
  return Ok{};
}

}  // namespace edgelog::ops::applying
