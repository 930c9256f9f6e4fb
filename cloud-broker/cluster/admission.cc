// Which brokers this one works with, and which cluster an empty broker joins. A mistake on one broker ends here.
#include <fmt/format.h>

#include "cloud-broker/cluster/left_cluster.h"
#include "cloud-broker/cluster/state.h"
#include "cloud-broker/log/sealed.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {
constexpr Duration shunned_for = seconds(600);  // unless it is restarted

bool has_left_cluster(port::Disk& disk, const std::string& cluster_id) {
  const auto left = disklog::read_file(disk, left_cluster_file, 256);
  return left && as_text(*left) == cluster_id;
}
}  // namespace

// Empty: nothing speaks against this process.
std::string Cluster::objection_to(const Introduction& peer) const {
  const auto shunned = state_->shunned.find(peer.node);
  if (shunned != state_->shunned.end() && shunned->second.life == peer.life &&
      ports_.timer.now() < shunned->second.until)
    return shunned->second.why;
  if (self_.stage == Stage::empty && peer.stage != Stage::empty && has_left_cluster(ports_.disk, peer.cluster_id))
    return fmt::format(
        "Broker {} belongs to the cluster that broker {} left with `edgelog restore --join`. Run that command there "
        "too. To return to that cluster instead, delete the file `{}` in the data directory of broker {}.",
        peer.node.value(), self_.node.value(), left_cluster_file, self_.node.value());
  if (std::string twin = state_->listener.twin_of(peer); !twin.empty()) return twin;
  // A copy of a directory looks like a restart, except that the original still answers at its address.
  if (state_->peers.heard(peer.node) && state_->peers.at(peer.node).known.life != peer.life)
    return fmt::format("Broker {} is already running elsewhere, at {}.", peer.node.value(),
                       self_.peers.at(peer.node).host);
  return {};
}

// K21
void Cluster::shun(NodeId peer, const PartitionId& partition) {
  State::Shunned& shunned = state_->shunned[peer];
  shunned.until = ports_.timer.now() + shunned_for;
  shunned.why = fmt::format(
      "The log of {} on broker {} contradicts what broker {} has committed. Empty the data directory of the one that "
      "ran "
      "without `cluster` or missed a recovery.",
      state_->events.name(partition), peer.value(), self_.node.value());
  LOG(error, "disconnecting broker {}: {}", peer.value(), shunned.why);
  disconnect([&](const Introduction&, const Introduction& theirs) {
    if (theirs.node == peer) shunned.life = theirs.life;
    return theirs.node == peer;
  });
}

bool Cluster::contradicted() const { return !state_->shunned.empty(); }

void Cluster::disconnect(const ConnectionFilter& chosen) {
  state_->listener.close_if(chosen);
  state_->peers.drop_if(chosen);
  state_->events.turn_soon();
}

// An empty broker takes the id of the cluster that it finds. A new cluster takes that of its first broker, so that
// differently spelled settings do not split it.
void Cluster::stage_heard(NodeId peer, Stage stage) {
  if (state_->formation.undecided()) {
    const Introduction& known = state_->peers.at(peer).known;
    // A broker that was empty when it introduced itself may have taken another id since.
    if (!state_->peers.heard(peer) || (stage == Stage::active && known.stage == Stage::empty)) return;
    if (known.stage != Stage::empty || peer == brokers().front()) {
      self_.cluster_id = known.cluster_id;
      if (const Status adopted = state_->store.adopt_cluster(self_.cluster_id); !adopted) {
        LOG(error, "the id of the cluster cannot be stored: {}", adopted.error().what);
        return;
      }
    }
    if (stage == Stage::active) self_.observes = true;  // also for those that meet it later
  }
  state_->formation.heard(peer, stage);
}

}  // namespace edgelog::broker::cluster
