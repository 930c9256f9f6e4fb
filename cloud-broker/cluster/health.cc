#include "cloud-broker/cluster/health.h"

#include <algorithm>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration survey_interval = milliseconds(500);
constexpr Duration lag_max = seconds(5);          // without catching up; Kafka's replica.lag.time.max.ms
constexpr Duration first_fetch_max = seconds(1);  // after an election
constexpr Duration leaderless_max = seconds(3);
constexpr Duration report_lifetime = seconds(2);
constexpr std::size_t health_items_max = 100'000;

std::int64_t bytes_after(Partition& partition, Offset from) {
  return static_cast<std::int64_t>(partition.log().bytes_from(from));
}

// Of a leader: the acknowledgements of a majority count. They do not while its followers observe.
bool commits(const Replica& replica) {
  const raft::Core& core = replica.core;
  const auto followers =
      std::ranges::count_if(core.voters(), [&](NodeId node) { return core.acknowledged(node).has_value(); });
  return core.confirmed() && 2 * static_cast<std::size_t>(followers + 1) > core.voters().size();
}

bool keeps_copy(const raft::Core& core, NodeId node) {
  return core.votes(node) || std::find(core.copies().begin(), core.copies().end(), node) != core.copies().end();
}
}  // namespace

Health::Health(Replicas& replicas, Peers& peers) : replicas_(replicas), peers_(peers) {
  for (const auto& [node, peer] : peers.all()) metrics_.peers.try_emplace(node);
}

void Health::tick(Instant now) {
  if (now < survey_at_) return;
  survey_at_ = now + survey_interval;
  std::erase_if(reports_, [now](const auto& each) { return each.second.at + report_lifetime < now; });
  Survey survey;
  survey_partitions(now, survey);
  publish(now, survey);
}

void Health::survey_partitions(Instant now, Survey& survey) {
  for (const PartitionId& id : replicas_.take_touched()) watched_.emplace(id, now);
  std::int64_t leaderless = 0, under_replicated = 0;
  unavailable_.clear();
  for (auto each = watched_.begin(); each != watched_.end();) {
    auto& [id, led_at] = *each;
    Replica* const replica = replicas_.find(id);
    bool idle = replica == nullptr || replica->core.leader();
    if (!idle) ++leaderless;
    if (replica != nullptr && replica->core.leads()) {
      const std::size_t before = survey.lags.items.size();
      idle = survey_followers(now, *replica, survey) && replica->core.confirmed();
      if (survey.lags.items.size() > before) ++under_replicated;
      if (commits(*replica)) led_at = now;
    }
    if (!idle && led_at + leaderless_max <= now) unavailable_.push_back(id);
    each = idle ? watched_.erase(each) : std::next(each);
  }
  metrics_.led.set(static_cast<std::int64_t>(replicas_.led().size()));
  metrics_.leaderless.set(leaderless);
  metrics_.under_replicated.set(under_replicated);
}

// A follower has caught up when it has what its leader had on disk at the previous survey.
bool Health::survey_followers(Instant now, Replica& replica, Survey& survey) const {
  const Offset flushed = replica.partition->flushed();
  const auto epochs = replica.partition->epochs();
  const Offset elected_at = epochs.empty() ? Offset{0} : epochs.back().start;
  bool idle = true;
  for (const auto& [node, peer] : peers_.all()) {
    if (!keeps_copy(replica.core, node)) continue;
    Progress& progress = replica.leadership().progress[node];
    const auto goal = std::exchange(progress.goal, flushed);
    const Offset end = progress.end.value_or(elected_at);  // at most, if it has not fetched from this leader
    const bool observes = progress.end && !progress.counts;
    if (!peer.heard || observes)
      progress.in_sync_until = now;
    else if (replica.core.acknowledged(node) >= goal.value_or(replica.core.committed()))
      progress.in_sync_until = now + lag_max;
    else if (!goal && end >= elected_at)
      progress.in_sync_until = now + first_fetch_max;
    survey.bytes[node] += bytes_after(*replica.partition, end);
    if (progress.in_sync_until <= now) survey.lags.items.push_back({replica.partition->id(), node});
    idle = idle && progress.in_sync_until > now && replica.core.acknowledged(node) == replica.partition->end();
  }
  return idle;
}

void Health::publish(Instant now, Survey& survey) {
  LagRequest& lags = survey.lags;
  const bool news = !lags.items.empty() || !out_of_sync_.empty();
  out_of_sync_.clear();
  for (const auto& item : lags.items) ++out_of_sync_[item.follower];
  if (lags.items.size() > health_items_max) lags.items.resize(health_items_max);
  reported(now, replicas_.self(), lags);
  for (const auto& [node, peer] : peers_.all()) {
    lags.bytes = survey.bytes[node];
    if (news) peers_.report(node, lags);
    HealthMetrics::Peer& metrics = metrics_.peers.at(node);
    metrics.removed.set(peers_.removed(node) ? 1 : 0);
    metrics.up.set(peer.heard ? 1 : 0);
    metrics.unreachable_seconds.set(peer.heard ? 0 : to_millis(now - peer.since) / 1000);
    metrics.round_trip_ns.set(peer.round_trip.value());
    metrics.lag_bytes.set(lags.bytes);
  }
}

void Health::reported(Instant now, NodeId leader, const LagRequest& request) {
  Report& report = reports_[leader] = {now, {}};
  for (const auto& item : request.items) {
    report.lagging.emplace(item.partition, item.follower);
    if (item.follower == replicas_.self()) ++report.own_replicas;
  }
  if (report.own_replicas > 0) report.own_bytes = request.bytes;
  sum_reports();
}

void Health::sum_reports() {
  std::int64_t replicas = 0, bytes = 0;
  for (const auto& [leader, report] : reports_) {
    replicas += report.own_replicas;
    bytes += report.own_bytes;
  }
  metrics_.lagging.set(replicas);
  metrics_.lag_bytes.set(bytes);
}

bool Health::in_sync(const PartitionId& partition, NodeId leader, NodeId follower) const {
  const auto report = reports_.find(leader);
  return report == reports_.end() || !report->second.lagging.contains({partition, follower});
}

}  // namespace edgelog::broker::cluster
