// What the tier tells operators: sizes, the age of what is not uploaded, and each problem with its cause.
#include <fmt/format.h>

#include "cloud-broker/server/tiering/tier_state.h"

namespace edgelog::broker {

namespace {

constexpr std::size_t tier_notes_max = 5;  // of one kind
constexpr std::ptrdiff_t tier_alerts_max = 25;
constexpr std::size_t tier_text_bytes_max = 30'000;  // of a string in the protocol's older versions

std::string waiting_text(std::int64_t ms) {
  if (ms < 120'000) return fmt::format("{} seconds", ms / 1000);
  return ms < 7'200'000 ? fmt::format("{} minutes", ms / 60'000) : fmt::format("{} hours", ms / 3'600'000);
}

void add_tier_notes(std::vector<std::string>& notes, const std::vector<std::string>& more) {
  for (std::size_t i = 0; i < std::min(more.size(), tier_notes_max); ++i)
    if (!more[i].empty()) notes.push_back(more[i]);
  if (more.size() > tier_notes_max)
    notes.push_back(fmt::format("The log names {} more.", more.size() - tier_notes_max));
}

}  // namespace

std::string TierService::State::name_of(const PartitionId& partition) const {
  const Topic* const topic = world.controller.find(partition.topic);
  return topic != nullptr ? fmt::format("{}-{}", topic->name, partition.index.value())
                          : disklog::partition_name(partition);
}

// What holds its uploads up although none has failed. Empty: they go on, as when a large topic has just been tiered.
std::string TierService::State::obstacle_of(const PartitionId& partition) const {
  if (!bucket.configured() || !halted.empty()) return "this broker uploads nothing";
  const Partition& log = *environment.led_replica(partition);
  if (log.last_stable() < log.committed() && log.last_stable() <= environment.tier(partition)->end)
    return fmt::format("the open transaction at offset {} holds them back", log.last_stable().value());
  return {};
}

void TierService::State::survey() {
  const std::int64_t late_ms = 2 * to_millis(world.settings.tier.upload_interval) + 10'000;
  Sizes all;
  std::size_t stuck = 0;
  std::pair<PartitionId, tier::Uploads::Backlog> worst;
  sizes.clear();
  for (const auto& [key, tier] : tiers) {
    Partition* const partition = environment.led_replica(tier::id_of(key));
    const Topic* const topic = world.controller.find(key.first);
    if (partition == nullptr || topic == nullptr) continue;
    tier::Uploads::Backlog backlog = uploads.backlog(*partition, tier);
    const bool paused = partition->settings().uploads_paused;
    const auto add_to = [&, &tier = tier](Sizes& sum) {
      sum = {sum.tiered + tier.bytes, sum.stored + tier.stored_bytes, sum.pending + backlog.bytes,
             std::max(sum.pending_ms, paused ? 0 : backlog.age_ms)};
    };
    add_to(all);
    if (!tier.whole) add_to(sizes[topic->name]);
    if (backlog.problem.empty() && (paused || backlog.age_ms < late_ms)) continue;
    if (backlog.problem.empty()) backlog.problem = obstacle_of(partition->id());
    const auto rank = [](const auto& each) { return std::pair(!each.problem.empty(), each.age_ms); };
    if (++stuck == 1 || rank(backlog) > rank(worst.second)) worst = {partition->id(), backlog};
  }
  metrics.tiered_bytes.set(static_cast<std::int64_t>(all.tiered));
  metrics.stored_bytes.set(static_cast<std::int64_t>(all.stored));
  metrics.pending_bytes.set(static_cast<std::int64_t>(all.pending));
  metrics.pending_seconds.set(all.pending_ms / 1000);

  notes.clear();
  if (!bucket.configured() && !tiers.empty())
    notes.emplace_back("Topics are tiered, but this broker has no bucket. Set `url` under [remote] as on the others.");
  if (stuck > 0)
    notes.push_back(fmt::format(
        "Uploads of {}{} are behind, and the oldest record that is only on disk has waited {}: {}. Nothing is lost, "
        "but the disk fills.",
        name_of(worst.first), stuck > 1 ? fmt::format(" and {} more partitions", stuck - 1) : "",
        waiting_text(all.pending_ms),
        worst.second.problem.empty() ? bucket.name() + " takes them too slowly" : worst.second.problem));
  const bool is_overdue = !worst.second.problem.empty() && worst.second.age_ms >= late_ms && all.pending_ms >= late_ms;
  overdue = is_overdue ? notes.back() : std::string();
  add_tier_notes(notes, backups.notes());
  // Each of these is an alert, and no line of the broker's log repeats them.
  for (const auto& kind : {held_names.problems(environment.now), holes.problems()})
    notes.insert(notes.end(), kind.begin(), kind.begin() + std::min(std::ssize(kind), tier_alerts_max));
  add_tier_notes(notes, {halted, folders.obstacle(), trims.problem(), sweeper.problem(), bucket.warning()});
  add_tier_notes(notes, {recoveries.problem(), take_overs.problem(), deleted_topics.problem()});
  add_tier_notes(notes, cold_reads.problems());
  add_tier_notes(notes, scrub.problems());
}

const std::vector<std::string>& TierService::notes() const { return state_->notes; }
const std::string& TierService::overdue() const { return state_->overdue; }

std::string TierService::state_text() const {
  std::string text;
  for (const auto& [topic, sizes] : state_->sizes)
    if (text.size() < tier_text_bytes_max)
      text += fmt::format("{}{}:{}:{}:{}:{}", text.empty() ? "" : ",", topic, sizes.tiered, sizes.stored, sizes.pending,
                          sizes.pending_ms / 1000);
  return text;
}

std::string TierService::problem_text() const {
  std::string text;
  for (const std::string& note : state_->notes) text += (text.empty() ? "" : "\n") + note;
  text.resize(std::min(text.size(), tier_text_bytes_max));
  return text;
}

}  // namespace edgelog::broker
