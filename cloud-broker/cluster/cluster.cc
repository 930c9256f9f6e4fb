#include <algorithm>
#include <utility>

#include "cloud-broker/cluster/contradiction.h"
#include "cloud-broker/cluster/state.h"
#include "cloud-broker/cluster/timeouts.h"
#include "cloud-broker/log/names.h"
#include "cloud-broker/partition/leaps.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration forward_timeout = seconds(30);

// A broker that restarts during a recovery keeps the votes that it has regained. A second salvage would skip more
// epochs, and overtake those of a later restore of the same copies.
bool votes_since(const std::optional<Restore>& restore, const Partition& partition) {
  return restore && partition.term() > restore->epoch && partition.damage().empty() &&
         (partition.vote() != observer || partition.vote_floor().set);
}
}  // namespace

Cluster::Cluster(Self self, ClusterPorts ports, std::uint64_t seed)
    : self_(std::move(self)), ports_(std::move(ports)), prng_(seed) {
  self_.life = self_.fresh_nonce();
  self_.wall = ports_.wall;
}

Cluster::~Cluster() = default;

Status Cluster::start(Store& store, Partition& metadata, Events events) {
  ASSERT(!state_);
  const auto epochs = metadata.epochs();
  const std::vector<NodeId> configured = brokers();
  for (const NodeId voter : epochs.empty() ? std::vector<NodeId>{} : epochs.back().voters) {
    if (std::find(configured.begin(), configured.end(), voter) == configured.end())
      return Error{Code::invalid, "this data belongs to a cluster with a broker " + std::to_string(voter.value()) +
                                      ", which the setting `cluster` does not name"};
  }
  self_.directory = store.identity().directory;
  self_.start = store.identity().epoch;
  self_.cluster_id = store.identity().cluster_id;
  state_ = std::make_unique<State>(*this, store, metadata, std::move(events));
  state_->known.load();
  if (state_->salvager.consented()) self_.observes = true;
  if (self_.stage == Stage::active) open(metadata, {configured, true});
  schedule();
  return Ok{};
}

std::vector<NodeId> Cluster::brokers() const {
  std::vector<NodeId> all{self_.node};
  for (const auto& [node, address] : self_.peers) all.push_back(node);
  std::erase_if(all, [this](NodeId node) { return self_.removed.contains(node); });
  std::sort(all.begin(), all.end());
  return all;
}

// K30. Their connections stay, so that one that was down learns of its removal and deletes its replicas.
void Cluster::set_removed(const std::set<NodeId>& removed) {
  self_.removed = removed;
  std::set<NodeId> peers = removed;
  peers.erase(self_.node);
  state_->clocks.leave_out(std::move(peers));
  if (Replica* const metadata = state_->replicas.find(state_->metadata_id))
    open(*metadata->partition, {brokers(), true});
}

Peers::Events Cluster::peer_events() {
  return {[this](NodeId peer) {
            if (self_.stage == Stage::active && !stopped_) joined(peer);
          },
          [this](NodeId peer) {
            if (!stopped_) state_->replicas.lost(ports_.timer.now(), peer);
          },
          [this](NodeId peer, Stage stage) {
            if (stopped_) return;
            renew();
            read_clock(peer);
            stage_heard(peer, stage);
          },
          [this](NodeId) { state_->events.turn_soon(); },
          [this](NodeId peer) { state_->fetcher.data_lost(peer); },
          [this] { schedule(); },
          [this](const Introduction& peer) { return admit(peer); },
          [this](NodeId by, bool both) { outdated(by, both); }};
}

Listener::Events Cluster::listener_events() {
  return {
      [this](const Introduction& peer) { return admit(peer); },
      [this](NodeId peer, Stage stage) { stage_heard(peer, stage); },
      [this](NodeId from, const VotesRequest& request) { votes(from, request); },
      [this](const Asked& asked, const ReplicateRequest& request) {
        state_->followers.request(ports_.timer.now(), asked, request);
      },
      [this](const Asked& asked, const ForwardRequest& request) {
        state_->events.forwarded(request.caller(), request.frame, [this, asked](std::optional<Buffer> response) {
          state_->listener.answer(asked, ForwardResponse{response.has_value(), response ? *response : Buffer{}});
        });
      },
      [this](const Asked& asked, const ProducersRequest& request) {
        Restorer::answer(state_->replicas, request,
                         [&](const ProducersResponse& response) { state_->listener.answer(asked, response); });
      },
      [this](NodeId from, const LagRequest& request) { state_->health.reported(ports_.timer.now(), from, request); },
      [this](ConnectionId connection) { state_->followers.closed(connection); },
      [this](NodeId from, const ReachRequest& request) { return reach(from, request.broker); },
      [this](NodeId from, const TransactionMail& mail) { state_->events.transactions(from, mail); },
      [this](const TierRequest& request) { state_->events.uploaded(request.partition, request.next); },
      [this](const ContinuityRequest& request) { state_->events.continuity_confirmed(request.generation); }};
}

Replicas::Events Cluster::replica_events() {
  return {[this](NodeId to, const VotesRequest& request) { state_->peers.send(to, request); },
          [this](std::span<Partition* const> partitions) {
            state_->followers.advanced(ports_.timer.now(), partitions, true);
            state_->events.committed(partitions);
          },
          [this](const PartitionId& id, Replica& replica) { role_changed(id, replica); },
          [this] { state_->events.turn_soon(); }};
}

ProveResponse Cluster::admit(const Introduction& peer) {
  for (const std::string& feature : state_->store.identity().features)
    if (std::ranges::count(peer.features, feature) == 0)
      return {fmt::format("The cluster uses {}, which broker {} lacks. Upgrade it.", feature, peer.node.value()),
              false};
  if (std::string why = objection_to(peer); !why.empty()) return {std::move(why), false};
  // A broker whose own data is old does not know who was replaced since, until it has met them.
  const bool knows_peer = !self_.observes || state_->known.met(peer.node);
  if (knows_peer && state_->known.outdated(peer)) return {"Its data is older than what it had before.", true};
  state_->known.remember(peer);
  return {};
}

// What it has stays, and is compared with the others' logs. But it may have voted and acknowledged more than it knows.
// Where each says so of the other, whoever has a majority against it gives in.
void Cluster::outdated(NodeId by, bool both) {
  if (self_.observes || stopped_ || self_.stage != Stage::active || (both && retired(by))) return;
  if (both) state_->accusers.insert(by);
  if (both && 2 * state_->accusers.size() <= brokers().size()) return;
  LOG(error,
      "This broker's data is an old copy: broker {} has seen it with more. It votes again when it has copied the rest.",
      by.value());
  std::vector<PartitionId> all;
  for (const auto& [id, replica] : state_->replicas.all()) all.push_back(id);
  for (const PartitionId& id : all) state_->replicas.observe(ports_.timer.now(), id);
  // After a start, a partition has no replica until the metadata is known to be committed.
  for (Partition* const partition : state_->store.all())
    if (state_->replicas.find(partition->id()) == nullptr)
      partition->note_vote(std::max(partition->term(), LeaderEpoch{0}), observer);
  state_->store.when_durable([this] { self_.observes = true; });
  state_->events.turn_soon();
}

// Nobody is heard, and so nobody elected, before the cluster has formed.
void Cluster::stage_changed() {
  // While it was empty it accepted brokers of any cluster, and may have named another id itself.
  disconnect([this](const Introduction& mine, const Introduction& theirs) {
    return mine.cluster_id != self_.cluster_id || theirs.cluster_id != self_.cluster_id;
  });
  state_->peers.ping_now();
  if (self_.stage != Stage::active) return;
  open(*state_->store.find(state_->metadata_id), {brokers(), true});
  for (const auto& [node, peer] : state_->peers.all())
    if (peer.heard) joined(node);
}

void Cluster::joined(NodeId peer) {
  state_->accusers.erase(peer);
  state_->replicas.heard(ports_.timer.now(), peer);
  send_claims(peer);
}

void Cluster::send_claims(NodeId peer) {
  VotesRequest leads;
  for (const auto& [id, replica] : state_->replicas.all())
    if (replica->core.leads() && !replica->core.votes(peer)) leads.items.push_back({id, replica->core.claim()});
  if (!leads.items.empty()) state_->peers.send(peer, leads);
}

// Pings wake the cluster more often than this is due, so it needs no alarm of its own.
void Cluster::repeat_claims() {
  if (ports_.timer.now() < state_->repeat_claims_at) return;
  state_->repeat_claims_at = ports_.timer.now() + claim_interval;
  for (const auto& [node, peer] : state_->peers.all())
    if (peer.heard) send_claims(node);
}

void Cluster::note_claims(NodeId from, const VotesRequest& request) {
  for (const auto& item : request.items)
    if (item.message.kind == raft::Kind::leads && item.partition != state_->metadata_id &&
        state_->replicas.find(item.partition) == nullptr)
      state_->elsewhere[item.partition].update({{from, item.message.epoch}, ports_.timer.now()});
}

void Cluster::votes(NodeId from, const VotesRequest& request) {
  if (stopped_) return;
  // Leaders send their claims as soon as they connect, even if this broker is still joining.
  if (self_.stage != Stage::active) return note_claims(from, request);
  for (const auto& item : request.items) {
    const Replica* const replica = state_->replicas.find(item.partition);
    if (replica != nullptr && contradicts(*replica, from, item.message)) return shun(from, item.partition);
  }
  note_claims(from, request);
  std::vector<PartitionId> preferred;
  std::vector<Settled> settled;
  for (const auto& item : request.items) {
    if (item.message.kind == prefer_notice) preferred.push_back(item.partition);
    if (item.message.kind == settled_notice)
      settled.push_back({item.partition.topic, item.partition.index, static_cast<std::int32_t>(item.message.nonce)});
  }
  if (!preferred.empty()) state_->transfer.prefer(ports_.timer.now(), preferred);
  if (!settled.empty()) state_->events.settled(settled);
  state_->events.turn_soon();
  state_->replicas.receive(ports_.timer.now(), from, request);
}

void Cluster::role_changed(const PartitionId& id, Replica& replica) {
  state_->followers.role_changed(id);
  state_->fetcher.role_changed(id, replica);
  state_->transfer.role_changed(ports_.timer.now(), id, replica);
  if (replica.core.leads()) {
    state_->assignments.elected(id);
    state_->silent.clear();
    for (const auto& [node, peer] : state_->peers.all())
      if (!replica.core.votes(node)) state_->claims[node].items.push_back({id, replica.core.claim()});
  }
  if (id == state_->metadata_id && replica.core.confirmed()) state_->controls_in = replica.core.epoch();
  // What it took is committed when it leads again: nobody has to give up.
  if (!replica.core.changes_voters()) state_->events.leading_changed(id);
}

void Cluster::open(Partition& partition, const Placement& placement) {
  if (Replica* const replica = state_->replicas.find(partition.id())) {
    state_->assignments.want(partition.id(), placement);
    if (replica->core.leads()) state_->followers.role_changed(partition.id());
    set_leaves(*replica, false);
    return;
  }
  if (!partition.damage().empty())
    LOG(error, "{}: this broker's copy is damaged and is copied again from the others: {}",
        disklog::partition_path(partition.id()), partition.damage());
  if (state_->salvager.consented() && !votes_since(state_->store.identity().last_restore, partition))  // K22
    partition.note_vote(std::max(partition.term(), LeaderEpoch{0}), observer);
  // A copy of what others have, or the broker that had this number before may have voted in it.
  const bool older = !placement.founded && !lone_voter();
  const bool fresh = partition.term().value() < 0 && partition.epochs().empty();
  const bool metadata_observes = state_->replicas.observers().contains(state_->metadata_id);
  if (fresh && !older && !metadata_observes && !state_->knows_metadata && partition.id() != state_->metadata_id) {
    state_->postponed[partition.id()] = {&partition, placement};
    return;
  }
  if (fresh && (older || metadata_observes)) partition.note_vote(LeaderEpoch{0}, observer);
  // A topic that a restore took away may be created again, and must not repeat the epochs that agents know of it.
  const Partition* const metadata = state_->store.find(state_->metadata_id);
  if (const auto* const leap = fresh ? last_leap(metadata->epochs()) : nullptr; leap && partition.term().value() < 0)
    partition.note_vote(leap->epoch, NodeId{-1});
  const std::vector<NodeId> founders = placement.founded ? placement.voters
                                       : lone_voter()    ? std::vector<NodeId>{self_.node}
                                                         : std::vector<NodeId>{};
  state_->elsewhere.erase(partition.id());
  state_->replicas.open(ports_.timer.now(), partition, founders);
  state_->assignments.want(partition.id(), placement);
}

void Cluster::open_postponed() {
  const bool observes = state_->replicas.observers().contains(state_->metadata_id);
  state_->knows_metadata = state_->knows_metadata || has_all_metadata();
  if (!state_->knows_metadata && !observes) return;
  for (const auto& [id, each] : std::exchange(state_->postponed, {})) open(*each.first, each.second);
}

void Cluster::remove(const PartitionId& partition) {
  state_->postponed.erase(partition);
  state_->assignments.forget(partition);
  state_->elsewhere.erase(partition);
  state_->fetcher.removed(partition);
  state_->restorer.removed(partition);
  state_->followers.removed(partition);
  state_->replicas.remove(partition);
}

void Cluster::set_leaves(Replica& replica, bool leaves) {
  if (replica.leaves() == leaves) return;
  if (leaves)
    replica.leave();
  else
    replica.keep();
  state_->fetcher.role_changed(replica.partition->id(), replica);  // tells the leader
}

// K12. After a start this broker may not know yet that a copy is wanted again.
bool Cluster::may_drop_copy(const PartitionId& partition) {
  Replica* const replica = state_->replicas.find(partition);
  if (!has_all_metadata()) return false;
  if (replica == nullptr) return state_->postponed.contains(partition);  // it has never voted
  set_leaves(*replica, !replica->core.votes(self_.node));
  return replica->released();
}

void Cluster::drop_copy(const PartitionId& partition) {
  const Leader known = leader(partition);
  remove(partition);
  if (known.node.value() >= 0) state_->elsewhere[partition] = {known, ports_.timer.now()};
}

void Cluster::flushed(std::span<Partition* const> partitions) {
  if (!state_ || stopped_) return;
  state_->replicas.flushed(partitions);
  state_->followers.flushed(partitions);
}

void Cluster::written(std::span<Partition* const> partitions) {
  if (state_) state_->followers.advanced(ports_.timer.now(), partitions, false);
}

void Cluster::start_flushed(std::span<Partition* const> partitions) {
  if (!state_ || stopped_) return;
  state_->followers.advanced(ports_.timer.now(), partitions, false);
  for (const Partition* const partition : partitions) state_->fetcher.start_flushed(partition->id());
}

void Cluster::watch_disk() {
  state_->disk.check();
  const bool hangs = state_->disk.hangs();
  state_->replicas.set_pace({state_->disk.sync_time(), hangs});
  self_.full = state_->store.full() || hangs;
  if (self_.full) caught_up_ = false;  // it cannot follow
}

// From its latest answer to a ping. A slow answer does not tell when the clock was read.
void Cluster::read_clock(NodeId node) {
  const Peers::Peer& peer = state_->peers.at(node);
  if (peer.wall.value() < 0 || peer.round_trip > ping_timeout) return;
  state_->clocks.heard(node, peer.asked, peer.wall);
  const Instant now = ports_.timer.now();
  const WallMillis own = ports_.wall();
  const bool overruled = agreed_time(now, own) != own;
  if (std::exchange(state_->clock_overruled, overruled) == overruled) return;
  if (overruled)
    LOG(warning, "{}", state_->clocks.notes(now, own).front());
  else
    LOG(info, "this broker's clock agrees with the others again");
}

WallMillis Cluster::agreed_time(Instant now, WallMillis own) const { return state_->clocks.agreed(now, own); }

void Cluster::end_of_turn() {
  if (stopped_) return;
  watch_disk();
  resign_where_outvoted();
  state_->transfer.end_of_turn(ports_.timer.now());
  state_->replicas.end_of_turn(ports_.timer.now());
  for (const auto& [node, claims] : std::exchange(state_->claims, {})) state_->peers.send(node, claims);
  open_postponed();
  state_->salvager.tick(ports_.timer.now(), has_all_metadata());
  // K10: nobody votes in a partition who does not vote in the metadata.
  const std::vector<NodeId> all = voters();
  const bool votes = std::find(all.begin(), all.end(), self_.node) != all.end();
  state_->restorer.end_of_turn([&](const PartitionId& id) { return votes || id == state_->metadata_id; });
  state_->followers.end_of_turn(ports_.timer.now(), agreed_time(ports_.timer.now(), ports_.wall()));
  state_->fetcher.end_of_turn();
  schedule();
}

void Cluster::on_alarm() {
  if (!state_ || stopped_) return;
  alarm_at_ = never;
  state_->peers.tick();
  resign_when_deposed();
  repeat_claims();
  state_->replicas.wake(ports_.timer.now());
  state_->health.tick(ports_.timer.now());
  state_->detours.tick();
  state_->scrubber.tick(ports_.timer.now());
  // What was wanted once may be over.
  if (self_.stage == Stage::active && has_all_metadata()) assign();
  state_->events.turn_soon();  // which ends with schedule()
}

void Cluster::assign() {
  const Assignments::Outcome outcome = state_->assignments.step(ports_.timer.now(), state_->metadata_id);
  if (!outcome.to_others.empty()) state_->transfer.prefer(ports_.timer.now(), outcome.to_others);
  if (outcome.settled.empty()) return;
  const Leader controller = leader(state_->metadata_id);
  if (controller.node == self_.node) return state_->events.settled(outcome.settled);
  VotesRequest report;
  for (const Settled& each : outcome.settled) {
    raft::Message message{settled_notice, controller.epoch, {}, NodeId{-1}};
    message.nonce = static_cast<std::uint64_t>(each.change);
    report.items.push_back({{each.topic, each.index}, message});
  }
  state_->peers.send(controller.node, report);
}

void Cluster::schedule() {
  if (!state_) return;  // still being made
  const Instant due = std::min({state_->peers.deadline(), state_->replicas.deadline(), state_->followers.deadline(),
                                state_->fetcher.deadline(), state_->transfer.deadline(), state_->health.deadline(),
                                state_->restorer.deadline(), state_->scrubber.deadline(), state_->deposed_at});
  // One that rings too early costs less than one that is set again in every turn.
  if (due >= alarm_at_) return;
  alarm_at_ = due;
  ports_.timer.wake_at(due);
}

void Cluster::forward(const Caller& caller, Bytes frame, Answer answer) {
  forward_to(leader(state_->metadata_id).node, caller, frame, std::move(answer));
}

void Cluster::forward_to(NodeId node, const Caller& caller, Bytes frame, Answer answer) {
  const auto& peers = state_->peers.all();
  const auto found = peers.find(node);
  if (found == peers.end() || !found->second.requests->ready()) return answer(std::nullopt);
  found->second.requests->call<ForwardRequest, ForwardResponse>(
      ForwardRequest::of(caller, frame), ports_.timer.now() + forward_timeout,
      [done = std::move(answer)](const ForwardResponse* response) {
        if (response == nullptr || !response->answered) return done(std::nullopt);
        done(Buffer(response->frame.begin(), response->frame.end()));
      });
}

// On the control connection, where nothing waits for a disk.
void Cluster::send(NodeId to, const TransactionMail& mail) {
  if (!state_->peers.heard(to)) return;
  state_->peers.at(to).control->call<TransactionsRequest, TransactionsResponse>(
      {mail}, ports_.timer.now() + forward_timeout, [](const TransactionsResponse*) {});
}

void Cluster::report_upload(const PartitionId& partition, const Tier& next) {
  const NodeId controller = leader(state_->metadata_id).node;
  if (controller == self_.node) return state_->events.uploaded(partition, next);
  if (!state_->peers.heard(controller)) return;
  state_->peers.at(controller)
      .control->call<TierRequest, TierResponse>({partition, next}, ports_.timer.now() + forward_timeout,
                                                [](const TierResponse*) {});
}

void Cluster::report_continuity(const std::string& generation) {
  const NodeId controller = leader(state_->metadata_id).node;
  if (controller == self_.node) return state_->events.continuity_confirmed(generation);
  if (!state_->peers.heard(controller)) return;
  state_->peers.at(controller)
      .control->call<ContinuityRequest, ContinuityResponse>({generation}, ports_.timer.now() + forward_timeout,
                                                            [](const ContinuityResponse*) {});
}

void Cluster::leave(std::function<void()> done) {
  state_->transfer.leave(ports_.timer.now(), std::move(done));
  state_->events.turn_soon();
}

void Cluster::prefer(const std::vector<PartitionId>& partitions) {
  std::map<NodeId, VotesRequest> to;
  std::vector<PartitionId> here;
  for (const PartitionId& id : partitions) {
    const Leader known = leader(id);
    if (known.node == self_.node)
      here.push_back(id);
    else if (known.node.value() >= 0)
      to[known.node].items.push_back({id, {prefer_notice, known.epoch, {}, NodeId{-1}}});
  }
  for (const auto& [node, request] : to) state_->peers.send(node, request);
  state_->transfer.prefer(ports_.timer.now(), here);
  state_->events.turn_soon();
}

void Cluster::stop() {
  stopped_ = true;
  state_->fetcher.stop();
}

void Cluster::opened(ConnectionId connection, const std::string& peer_host) {
  state_->listener.opened(connection, peer_host);
}
void Cluster::request(ConnectionId connection, Ticket ticket, MutableBytes request) {
  if (!stopped_) state_->listener.request(connection, ticket, request);
}
void Cluster::closed(ConnectionId connection) { state_->listener.closed(connection); }

}  // namespace edgelog::broker::cluster
