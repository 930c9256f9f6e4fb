#include "ops/adapters/watcher.h"

#include "common/base/log.h"
#include "ops/kafka/options.h"
#include "ops/model/alerts.h"

namespace edgelog::ops {
namespace {

// Announcements have no SQL, so the console asks this machine's worker for it, at the usual port only.
std::vector<Address> local_streams_worker(const Snapshot& snapshot) {
  constexpr std::uint16_t port = 9500;
  const bool runs_here = std::ranges::any_of(snapshot.workers, [](const Worker& worker) {
    return worker.watched && worker.state == WorkerState::running && worker.port == port && worker.host == this_host();
  });
  if (!runs_here) return {};
  return {Address{"127.0.0.1", port}};
}

}  // namespace

Watcher::Watcher(WatchOptions options) : options_(std::move(options)) {
  readiness_.set("log", "not read yet");
  thread_ = std::thread([this] { run(); });
}

Watcher::~Watcher() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  woken_.notify_all();
  thread_.join();
}

std::shared_ptr<const Snapshot> Watcher::snapshot() const {
  const std::lock_guard lock(mutex_);
  return snapshot_;
}

Instant Watcher::read_at() const {
  const std::lock_guard lock(mutex_);
  return read_at_;
}

Timeline Watcher::throughput() const {
  const std::lock_guard lock(mutex_);
  return throughput_;
}

Timeline Watcher::lag(const std::string& group) const {
  const std::lock_guard lock(mutex_);
  return lags_.contains(group) ? lags_.at(group) : Timeline{};
}

void Watcher::refresh_soon() const {
  const std::lock_guard lock(mutex_);
  hurried_ = true;
  woken_.notify_all();
}

void Watcher::run() {
  Cluster cluster(options_.cluster);
  const SurveyParts parts{.sizes = true, .groups = true, .fleet = true, .history = true, .workers = true};
  Survey survey(cluster, parts, [this](const std::string&, std::int64_t) { return !stopping_; });
  while (!stopping_) {
    auto next = std::make_shared<Snapshot>(next_snapshot(survey));
    next->alerts = alerts_of(*next);
    std::unique_lock lock(mutex_);
    snapshot_ = next;
    if (next->log_error.empty()) read_at_ = io::boottime_now();
    readiness_.report("log", next->log_error);
    woken_.wait_for(lock, std::chrono::nanoseconds(options_.refresh.value()), [this] { return stopping_ || hurried_; });
    if (std::exchange(hurried_, false))
      woken_.wait_for(lock, std::chrono::milliseconds(500), [this] { return stopping_.load(); });
  }
}

Snapshot Watcher::next_snapshot(Survey& survey) {
  const auto before = snapshot();
  auto taken = survey.take();
  if (!taken) {
    if (before->log_error.empty()) LOG(warning, "{}; retrying", taken.error().what);
    Snapshot old = *before;
    old.log_error = taken.error().what;
    return old;
  }
  if (!before->log_error.empty()) LOG(info, "the log answers again");
  ask_workers(options_.workers.empty() ? local_streams_worker(*taken) : options_.workers, *taken);
  const Group* const watchers = find_named(taken->groups, watch_group);
  taken->watch.has_left = watchers != nullptr && watchers->state == "empty" && taken->watch.written_ms < taken->at_ms;
  add_rates(*taken, *before);
  record_history(*taken);
  return std::move(*taken);
}

void Watcher::record_history(Snapshot& snapshot) {
  constexpr std::size_t groups_max = 1000;
  constexpr std::int64_t trend_after_ms = 60'000;  // a smaller lag rises and falls with each commit
  const Totals totals = totals_of(snapshot);
  const std::lock_guard lock(mutex_);
  if (totals.events_per_s >= 0)
    throughput_.add({snapshot.at_ms, {totals.events_per_s, static_cast<double>(totals.backlog)}});
  if (snapshot.unreadable.empty())
    std::erase_if(lags_, [&](const auto& entry) { return !find_named(snapshot.groups, entry.first); });
  for (Group& group : snapshot.groups) {
    if (group.lag_ms < 0 || (lags_.size() >= groups_max && !lags_.contains(group.name))) continue;
    Timeline& history = lags_[group.name];
    history.add({snapshot.at_ms, {static_cast<double>(group.lag), static_cast<double>(group.lag_ms)}});
    if (group.lag_ms > trend_after_ms) group.trend = history.trend();
  }
}

}  // namespace edgelog::ops
