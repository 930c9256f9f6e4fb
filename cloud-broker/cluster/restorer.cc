#include "cloud-broker/cluster/restorer.h"

#include "cloud-broker/partition/partition_log.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr std::size_t page_ids = 10'000;  // 630 KB
constexpr std::size_t asking_max = 64;
constexpr Duration restore_answer_timeout = seconds(5);
constexpr Duration refused_pause = seconds(1);
constexpr std::size_t observers_per_ms = 100;  // of the pause between two scans
constexpr ProducerId before_all{INT64_MIN};

// Every observer takes them after its last record, since its own snapshots may lack those of deleted records. One that
// skips also takes them before its first (K19).
bool wants_producers(const Replica& replica) {
  if (replica.truncating()) return false;
  return replica.awaits_producers() ? replica.core.leader().has_value() : replica.core.restored();
}
}  // namespace

bool lacks_snapshot(Partition& partition) {
  const Offset base = partition.log().segments().front().info.base;
  return base > Offset{0} && !partition.remembers(base);
}

void Restorer::answer(Replicas& replicas, const ProducersRequest& request,
                      const std::function<void(const ProducersResponse&)>& done) {
  const Replica* const replica = replicas.find(request.partition);
  ProducersResponse response{false, no_producer, {}};
  if (replica == nullptr || !replica->core.leads() || replica->core.epoch() != request.epoch) return done(response);
  const Buffer page = replica->partition->producers_after(request.after, page_ids, response.last);
  response.leads = true;
  response.producers = page;
  done(response);
}

void Restorer::end_of_turn(const std::function<bool(const PartitionId&)>& may_join) {
  deferred_ = timer_.now() < scan_at_;
  if (deferred_ || replicas_.observers().empty()) return;
  const std::set<PartitionId> observers = replicas_.observers();
  scan_at_ = timer_.now() + milliseconds(static_cast<std::int64_t>(observers.size() / observers_per_ms));
  for (const PartitionId& id : observers) {
    Replica& replica = *replicas_.find(id);
    if (replica.awaits_producers()) {
      if (!store_producers(id, replica)) continue;
      replicas_.producers_stored(replica);
      copies_.erase(id);
      continue;
    }
    if (replica.truncating() || !replica.core.restored()) continue;
    if (store_producers(id, replica) && may_join(id)) {
      replicas_.join(replica);
      copies_.erase(id);
    }
  }
  if (!replicas_.observers().empty()) return;
  copies_.clear();
  LOG(info, "all data is copied: this broker votes in all of its partitions");
}

bool Restorer::store_producers(const PartitionId& id, const Replica& replica) {
  if (!wants_producers(replica)) return false;
  Copy& copy = copies_[id];
  if (copy.asking || copy.ask_at > timer_.now()) return false;
  const std::uint64_t truncations = replica.partition->log().truncations();
  if (copy.epoch != replica.core.epoch() || copy.truncations != truncations)
    copy = {replica.core.epoch(), false, before_all, {}, copy.ask_at, truncations};
  if (!copy.snapshot) {
    ask(id, replica, copy);
    return false;
  }
  const bool durable = replica.partition->remembers(*copy.snapshot);
  if (!durable) store_.save();
  // A replica cannot wait for a commit that may need it.
  const bool needed = replica.core.rebuilds() || replica.core.in_every_majority();
  return durable && (needed || replica.partition->committed() >= *copy.snapshot);
}

void Restorer::ask(const PartitionId& id, const Replica& replica, Copy& copy) {
  PeerLink& leader = *peers_.at(*replica.core.leader()).requests;
  if (asking_ >= asking_max || !leader.ready()) return;
  copy.asking = true;
  ++asking_;
  leader.call<ProducersRequest, ProducersResponse>({id, copy.epoch, copy.after}, timer_.now() + restore_answer_timeout,
                                                   [this, alive = std::weak_ptr<bool>(alive_), id, epoch = copy.epoch,
                                                    after = copy.after](const ProducersResponse* response) {
                                                     if (!alive.expired()) take(id, epoch, after, response);
                                                   });
}

void Restorer::take(const PartitionId& id, LeaderEpoch epoch, ProducerId after, const ProducersResponse* response) {
  --asking_;
  turn_soon_();
  const auto found = copies_.find(id);
  // The partition was deleted, and perhaps another copy of it has begun.
  if (found == copies_.end() || !found->second.asking || found->second.after != after) return;
  Copy& copy = found->second;
  copy.asking = false;
  Replica* const replica = replicas_.find(id);
  if (replica == nullptr) return void(copies_.erase(found));
  if (response == nullptr || !wants_producers(*replica) || replica->core.epoch() != epoch) return;
  if (copy.truncations != replica->partition->log().truncations()) return;
  if (!response->leads) {
    return replicas_.step(
        *replica, [this](raft::Core& core, raft::Effects& out) { core.not_leader(timer_.now(), *core.leader(), out); });
  }
  const auto snapshot = replica->partition->take_producers(response->producers, response->last == no_producer);
  if (!snapshot) {
    if (copy.ask_at == Instant{})
      LOG(warning, "{}: the leader's producers cannot be stored; trying again: {}", disklog::partition_path(id),
          snapshot.error().what);
    copy.ask_at = timer_.now() + refused_pause;
    return;
  }
  copy.after = response->last;
  copy.truncations = replica->partition->log().truncations();
  if (response->last == no_producer) copy.snapshot = *snapshot;
}

}  // namespace edgelog::broker::cluster
