#include "cloud-broker/adapters/recovery_report.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>

#include "cloud-broker/restore/balance.h"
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

// The offsets that the partition will have, from this broker and the bucket. Nothing: neither has it.
std::optional<std::pair<Offset, Offset>> recovered_range(const cluster::Survivor& survivor, std::size_t index) {
  using State = cluster::SurvivingPartition::State;
  const cluster::SurvivingPartition& own = survivor.partitions[index];
  const bool is_usable = own.state == State::whole || own.state == State::incomplete;
  const tier::Manifest* const history =
      index < survivor.histories.size() && survivor.histories[index] ? &*survivor.histories[index] : nullptr;
  if (history != nullptr && (!is_usable || history->end > own.end)) return std::pair(history->start, history->end);
  return is_usable ? std::optional(std::pair(own.start, own.end)) : std::nullopt;
}

restore::Balance surviving_balance(const cluster::Survivor& survivor, std::size_t index, cluster::RecoveryMode mode) {
  const cluster::SurvivingPartition& own = survivor.partitions[index];
  const bool others_may_help = mode == cluster::RecoveryMode::together && !own.only_replica;
  const auto range = recovered_range(survivor, index);
  restore::Balance balance{.topic = own.name.substr(0, own.name.rfind('-')),
                           .now = own.end < Offset{0} ? -1 : own.end - own.start,
                           .afterwards = range             ? range->second - range->first
                                         : others_may_help ? -1
                                                           : 0,
                           .at_most = others_may_help};
  // The only replica knows all that was acknowledged.
  balance.uncounted = !own.only_replica || own.state != cluster::SurvivingPartition::State::whole;
  if (range && range->second == own.end) balance.uncounted_after_ms = own.last_append_ms;
  if (range && range->second != own.end && !survivor.histories[index]->entries.empty())
    balance.uncounted_after_ms = survivor.histories[index]->entries.back().last_append_ms;
  return balance;
}

void add_loss(restore::Balance& balance, const cluster::SurvivorLoss& loss) {
  using Cause = cluster::SurvivorLoss::Cause;
  balance.cause = loss.cause == Cause::no_copy      ? "no copy is left"
                  : loss.cause == Cause::unfinished ? "an unfinished copy"
                                                    : "damaged files";
  balance.lost = std::max<std::int64_t>(0, loss.events);
  balance.lost_since_ms = loss.since_ms;
  balance.uncounted = loss.events < 0;
  balance.uncounted_after_ms = loss.since_ms;
}

// The generation in which this broker's cluster was last at work. Empty: the bucket has nothing of that cluster.
Result<std::string> last_generation(bucket::Bucket& bucket, const std::string& own, const std::string& cluster_id) {
  auto all = TAKE(restore::read_generations(bucket));
  std::erase_if(all, [&](const restore::FoundGeneration& each) {
    if (!each.backup) return true;
    if (!own.empty()) return each.name != own && !each.backup->generation.descends_from(own);
    return !cluster_id.empty() && each.backup->cluster_id != cluster_id;
  });
  if (all.empty()) return std::string();
  const auto chosen = restore::choose_generation(all, "");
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

// An empty partition has no time of its own. The broker has been its replica at least until its latest record.
void print_balance(const cluster::Survivor& survivor, cluster::RecoveryMode mode) {
  std::map<std::string, cluster::SurvivorLoss> losses;
  for (const cluster::SurvivorLoss& loss : cluster::losses_of(survivor, mode)) losses.emplace(loss.partition, loss);
  std::int64_t latest_ms = -1;
  for (const auto& partition : survivor.partitions) latest_ms = std::max(latest_ms, partition.last_append_ms);
  std::vector<restore::Balance> all;
  for (std::size_t index = 0; index < survivor.partitions.size(); ++index) {
    const cluster::SurvivingPartition& own = survivor.partitions[index];
    restore::Balance& balance = all.emplace_back(surviving_balance(survivor, index, mode));
    if (own.state == cluster::SurvivingPartition::State::whole && balance.afterwards == 0)
      balance.uncounted_after_ms = latest_ms;
    if (const auto loss = losses.find(own.name); loss != losses.end()) add_loss(balance, loss->second);
  }
  fmt::print("{}:\n", mode == cluster::RecoveryMode::alone ? "With `recover alone`"
                                                           : "With `recover together`, unless another broker has more");
  const auto time_text = [](std::int64_t ms) { return text::format_iso8601(WallMillis{ms}); };
  for (const std::string& line : restore::balance_lines(all, time_text)) fmt::print("{}\n", line);
}

// A partition without a replica here is made once the broker runs.
Status check_recovered(const cluster::Survivor& planned, const std::vector<cluster::SurvivingPartition>& result) {
  using State = cluster::SurvivingPartition::State;
  std::vector<std::string> broken;
  for (std::size_t index = 0; index < planned.partitions.size(); ++index) {
    const cluster::SurvivingPartition& own = planned.partitions[index];
    const auto range = recovered_range(planned, index);
    if (!range || own.state == State::absent) continue;
    const auto found = std::ranges::find(result, own.name, &cluster::SurvivingPartition::name);
    if (found == result.end() || found->state == State::damaged || found->end < range->second)
      broken.push_back(own.name);
  }
  if (!broken.empty())
    return Error{Code::io,
                 fmt::format("the result is NOT what the plan promised: {} ended too early or cannot be read. "
                             "Repeat the command to see what is left",
                             fmt::join(broken, ", "))};
  fmt::print("Checked: this broker has every event that the plan promised.\n");
  return Ok{};
}

Status print_forgotten_topics(bucket::Bucket& bucket, const tier::Snapshot& metadata, const std::string& cluster_id) {
  const auto generation = TAKE(last_generation(bucket, metadata.generation.name, cluster_id));
  if (generation.empty()) return Ok{};
  const auto findings = TAKE(restore::survey({bucket, Prng(0)}, nullptr, generation));
  const auto topics = forgotten_topics(findings, metadata.controller);
  if (topics.empty()) return Ok{};
  fmt::print("\nThe bucket has history that this broker does not know:\n");
  for (const auto& [name, topic] : topics)
    fmt::print("  {:<32} {}{}\n", name, event_count_text(topic.events), arrival_text(" since", topic.since_ms));
  // A take-over reaches only the generation from which the recovered metadata comes.
  if (generation == metadata.generation.name || cluster_id.empty())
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
