#include "cli/lake/kept_topics.h"

#include <fmt/format.h>

#include <numeric>

#include "erase/request/request.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

std::string kept_for_text(const KeptTopic& kept) {
  return kept.retention_ms > 0 ? "for " + duration_text(kept.retention_ms) : "without limit";
}

bool lacks_worker(const Result<Group>& group) {
  return group ? group->state == "empty" : group.error().code == Code::not_found;
}

// A lake shows its table's positions as its group's offsets. Nothing if the log does not say.
std::optional<std::int64_t> unstored_events(Cluster& cluster, const Result<Group>& group, const std::string& topic) {
  auto stored = offsets_at(cluster, topic, at_start);
  const auto ends = offsets_at(cluster, topic, at_end);
  if ((!group && group.error().code != Code::not_found) || !stored || !ends) return std::nullopt;
  for (const Position& position : group ? group->positions : std::vector<Position>()) {
    const auto index = static_cast<std::size_t>(position.partition.value());
    if (position.topic == topic && index < stored->size())
      (*stored)[index] = std::max((*stored)[index], position.committed);
  }
  return std::reduce(ends->begin(), ends->end()) - std::reduce(stored->begin(), stored->end());
}

std::string unstored_text(std::optional<std::int64_t> events) {
  if (!events) return ", as far as it has stored them";
  return *events > 0 ? fmt::format(", but has NOT yet stored the last {}", plural(*events, "event")) : "";
}

}  // namespace

std::string day_text(std::int64_t ms) { return local_time_text(ms).substr(0, sizeof "2025-01-01" - 1); }

std::optional<KeptTopic> KeptTopics::find(const std::string& topic) const {
  const std::vector<Offer> keeping = offers_ ? offers_of(*offers_, topic) : std::vector<Offer>();
  return keeping.empty() ? std::nullopt : std::optional(keeping[0].topics.at(topic));
}

std::optional<std::int64_t> KeptTopics::oldest_ms(const std::string& topic, std::int64_t in_log_ms) const {
  const std::optional<std::int64_t> in_lake_ms = find(topic).value_or(KeptTopic{}).oldest_ms;
  if (in_log_ms < 0) return in_lake_ms;
  return std::min(in_log_ms, in_lake_ms.value_or(INT64_MAX));
}

std::string KeptTopics::reach_text(const std::string& topic, std::int64_t in_log_ms) const {
  const auto oldest = oldest_ms(topic, in_log_ms);
  std::string text = oldest ? day_text(*oldest) : "-";
  if (const auto kept = find(topic)) text += fmt::format(" (in the lake {})", kept_for_text(*kept));
  return text;
}

std::string KeptTopics::with_keepers(const std::string& topic, std::string_view consequence) const {
  if (!offers_) return "It is not known whether a lake keeps these events: " + offers_.error().what;
  std::string text;
  for (const Offer& offer : offers_of(*offers_, topic)) {
    const auto group = read_group(cluster_, fmt::format("{}{}{}", lake::group_prefix, offer.lake, lake::group_suffix));
    text += fmt::format("The lake {} keeps its events {}{}. ", offer.lake, kept_for_text(offer.topics.at(topic)),
                        unstored_text(unstored_events(cluster_, group, topic)));
    if (lacks_worker(group)) text += "But NO worker writes that lake now; see `edgelog status`. ";
  }
  return text.empty() ? text : text.append(consequence);
}

std::string KeptTopics::on_change(const std::string& topic) const {
  return with_keepers(
      topic,
      "Unless the topic is compacted, charts, searches and queries still show its rows; to change that, set "
      "the lake's `retention`, or use `edgelog lake erase`.");
}

std::string KeptTopics::on_deletion(const std::string& topic) const {
  return with_keepers(
      topic,
      "Its rows leave charts, searches and queries, also if a new topic gets this name. Analysts with a token can "
      "still read them, until you use `edgelog lake erase`.");
}

}  // namespace edgelog::ops::cli
