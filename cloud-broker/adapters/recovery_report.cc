#include "cloud-broker/adapters/recovery_report.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>

#include "cloud-broker/restore/drivers/survey.h"
#include "cloud-broker/tier/forgotten.h"
#include "cloud-broker/tier/inheritance.h"
#include "common/text/iso8601.h"

namespace edgelog::broker {

namespace {

constexpr std::string_view remedy_by_take_over =
    R"(A recovery neither brings these back nor deletes them. If no other broker knows them, run afterwards:
  sudo edgelog restore --take-over
  edgelog topic list --deleted
  edgelog topic undelete NAME        (before `remote.keep_deleted` has passed since the take-over)
To restore all that the bucket has instead of recovering, run: sudo edgelog restore {}
)";

constexpr std::string_view remedy_by_restore =
    R"(A recovery neither brings these back nor deletes them. If no other broker knows them, do not recover, but run:
  sudo edgelog restore {}
)";

// `words` and the time, or nothing if the time is unknown.
std::string arrival_text(std::string_view words, std::int64_t ms) {
  return ms < 0 ? "" : fmt::format("{} {}", words, text::format_iso8601(WallMillis{ms}));
}

std::string event_count_text(std::int64_t count) { return fmt::format("{} event{}", count, count == 1 ? "" : "s"); }

std::string holding_text(const cluster::SurvivingPartition& partition) {
  using State = cluster::SurvivingPartition::State;
  if (partition.state == State::absent) return "NOTHING: not on this broker";
  if (partition.state == State::damaged) return "NOTHING: damaged";
  const std::string records =
      partition.start == partition.end
          ? "no records"
          : fmt::format("offsets {} to {}{}", partition.start.value(), partition.end.value() - 1,
                        arrival_text(" until", partition.last_append_ms));
  return partition.state == State::whole ? records : records + " (an old or unfinished copy)";
}

std::string loss_text(const cluster::SurvivorLoss& loss) {
  using Cause = cluster::SurvivorLoss::Cause;
  if (loss.cause == Cause::no_copy) return "all events; no copy is left to count them";
  if (loss.cause == Cause::unfinished)
    return fmt::format("the events that this unfinished copy lacks{}", arrival_text(", since", loss.since_ms));
  if (loss.events < 0) return "the events in its damaged files, which cannot be counted";
  return fmt::format("{}{}, in damaged files", event_count_text(loss.events), arrival_text(" since", loss.since_ms));
}

// The generation in which this broker's cluster was last at work. Empty: the bucket has nothing of that cluster.
Result<std::string> last_generation(bucket::Bucket& bucket, const std::string& own, const std::string& cluster_id) {
  auto all = restore::read_generations(bucket);
  if (!all) return all.error();
  std::erase_if(*all, [&](const restore::FoundGeneration& each) {
    if (!each.backup) return true;
    if (!own.empty()) return each.name != own && !each.backup->generation.descends_from(own);
    return !cluster_id.empty() && each.backup->cluster_id != cluster_id;
  });
  if (all->empty()) return std::string();
  const auto chosen = restore::choose_generation(*all, "");
  if (chosen) return chosen->name;
  if (own.empty()) return Error{chosen.error().code, "several clusters have used it"};
  return own;
}

struct ForgottenTopic {
  std::int64_t events = 0, since_ms = -1;
};

std::map<std::string, ForgottenTopic> forgotten_topics(const restore::Findings& findings, const Controller& known) {
  std::map<std::string, ForgottenTopic> topics;
  for (const restore::Histories* const histories : {&findings.newest, &findings.unknown}) {
    for (const auto& [partition, history] : *histories) {
      if (history.tier.empty() || !tier::is_forgotten(known, partition)) continue;
      const Topic* topic = findings.metadata.controller.find_even_deleted(partition.first);
      if (topic == nullptr) topic = known.find(partition.first);
      const std::string name = topic != nullptr ? topic->name : tier::unknown_topic_name(partition.first);
      if (findings.metadata.controller.is_internal(name)) continue;
      ForgottenTopic& sum = topics[name];
      sum.events += history.tier.end - history.tier.start;
      const std::int64_t first_ms = history.tier.oldest.append_ms;
      sum.since_ms = sum.since_ms < 0 ? first_ms : std::min(sum.since_ms, first_ms);
    }
  }
  return topics;
}

}  // namespace

void print_holdings(const Store& store, const cluster::Survivor& survivor) {
  fmt::print("Broker {} of cluster {} holds:\n", store.identity().node.value(), store.identity().cluster_id);
  for (std::size_t index = 0; index < survivor.partitions.size(); ++index) {
    std::string line = holding_text(survivor.partitions[index]);
    if (index < survivor.histories.size())
      if (const auto& history = survivor.histories[index]; history && history->start < history->end)
        line +=
            fmt::format("; the bucket has offsets {} to {}{}", history->start.value(), history->end.value() - 1,
                        arrival_text(" until", history->entries.empty() ? -1 : history->entries.back().last_append_ms));
    fmt::print("  {:<32} {}\n", survivor.partitions[index].name, line);
  }
}

void print_losses(const std::vector<cluster::SurvivorLoss>& losses, cluster::RecoveryMode mode) {
  if (losses.empty()) return;
  fmt::print("\n{}:\n", mode == cluster::RecoveryMode::alone
                            ? "`recover alone` loses"
                            : "Unless another broker has them, `recover together` loses");
  for (const cluster::SurvivorLoss& loss : losses) fmt::print("  {:<32} {}\n", loss.partition, loss_text(loss));
}

Status print_forgotten_topics(bucket::Bucket& bucket, const tier::Snapshot& metadata, const std::string& cluster_id) {
  const auto generation = last_generation(bucket, metadata.generation.name, cluster_id);
  if (!generation) return generation.error();
  if (generation->empty()) return Ok{};
  const auto findings = restore::survey({bucket, Prng(0)}, nullptr, *generation);
  if (!findings) return findings.error();
  const auto topics = forgotten_topics(*findings, metadata.controller);
  if (topics.empty()) return Ok{};
  fmt::print("\nThe bucket has history that this broker does not know:\n");
  for (const auto& [name, topic] : topics)
    fmt::print("  {:<32} {}{}\n", name, event_count_text(topic.events), arrival_text(" since", topic.since_ms));
  // A take-over reaches only the generation from which the recovered metadata comes.
  if (*generation == metadata.generation.name || cluster_id.empty())
    fmt::print(remedy_by_take_over, bucket.url());
  else
    fmt::print(remedy_by_restore, bucket.url());
  return Ok{};
}

Status ask_for_consent(const std::string& word) {
  std::fflush(stdout);
  if (isatty(STDIN_FILENO) == 0)
    return Error{Code::invalid,
                 "this recovery loses the events that are listed above. There is no terminal to ask on: add --yes to "
                 "go ahead"};
  fmt::print(stderr, "Type \"{}\" to go ahead: ", word);
  std::array<char, 64> typed{};
  if (std::fgets(typed.data(), typed.size(), stdin) != nullptr && typed.data() == word + "\n") return Ok{};
  return Error{Code::closed, "nothing was changed"};
}

}  // namespace edgelog::broker
