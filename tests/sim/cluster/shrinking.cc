// Four or five brokers shrink to three while clients write and faults go on. Then one more dies.
#include <algorithm>

#include "common/wire/operator_configs.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

// Whether all brokers know so many voters of the metadata, and the others keep nothing but the metadata.
bool World::has_voters(std::size_t count) {
  for (const auto& node : nodes_) {
    if (!node->running()) return false;
    const auto* const metadata = node->shard().store().find({edgelog::broker::metadata_topic_id, PartitionIndex{0}});
    const auto epochs = metadata->epochs();
    if (epochs.empty() || epochs.back().voters.size() != count) return false;
    const bool member = std::ranges::contains(epochs.back().voters, node->id());
    if (!member && node->shard().store().all().size() > 1) return false;
  }
  return true;
}

// K10, by what each leader knows.
void World::check_voters() {
  for (const auto& node : nodes_) {
    if (!node->running() || net_.paused(node->machine()) || !node->cluster().certain()) continue;
    auto& store = node->shard().store();
    const auto metadata = store.find({edgelog::broker::metadata_topic_id, PartitionIndex{0}})->epochs();
    for (const auto* const partition : store.all()) {
      if (node->cluster().leading(partition->id()) != edgelog::broker::Leading::yes) continue;
      for (const NodeId voter : partition->epochs().back().voters)
        checker_.expect(std::ranges::count(metadata.back().voters, voter) > 0, Check::removed, [&] {
          return fmt::format("broker {} votes in a partition, but not in the metadata", voter.value());
        });
    }
  }
}

void World::shrink() {
  // Damage that nobody has found yet does not go together with moves: see draw_weather().
  if (old_disk_ || checker_.flipped >= 0 || !pass_until(seconds(30), [this] { return all_vote(); })) return;
  for (const Fault loss : {Fault::lost_disk, Fault::flipped_bit, Fault::old_disk})
    weather_[static_cast<std::size_t>(loss)] = false;
  std::vector<Node*> staying;
  staying.reserve(nodes_.size());
  for (const auto& node : nodes_) staying.push_back(node.get());
  std::vector<Node*> leavers;
  std::string list;
  while (staying.size() > brokers) {
    const auto chosen = staying.begin() + static_cast<std::ptrdiff_t>(random_.below(staying.size()));
    leavers.push_back(*chosen);
    list += fmt::format("{}{}", list.empty() ? "" : ",", (*chosen)->id().value());
    staying.erase(chosen);
  }
  say("brokers {} are removed", list);
  settled_ = ending_ = false;
  resting_ = -1;
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({4, "", {{std::string(wire::remove_action), 0, list}}});
  const bool begun = insist<wire::IncrementalAlterConfigsResponse>(
      request, 1, [](const auto& response) { return response.topics.at(0).error_code == wire::ErrorCode::none; });
  checker_.expect(begun, Check::removed, [] { return "the request is refused"; });
  faulty_ = true;
  problem();
  std::ignore = pass_until(between(100, 6'000), [this] {
    check_voters();
    return false;
  });
  calm();
  checker_.expect(pass_until(seconds(60), [this] { return has_voters(brokers); }), Check::removed,
                  [] { return "they keep a vote or a replica"; });
  if (replicas_ == 3) leavers.push_back(staying[random_.below(brokers)]);
  for (Node* const node : leavers) hold(*node, true);
  pass(seconds(1));
  ending_ = true;
  checker_.expect(pass_until(seconds(20), [this] { return drained(); }), Check::removed,
                  [] { return "the others take no writes without them"; });
  checker_.check_acknowledged();
  checker_.check_sequences();
}

}  // namespace edgelog::sim::cluster
