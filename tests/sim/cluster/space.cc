// A topic fills the disks, and an operator deletes it or shortens its retention: that must free them.
#include <algorithm>

#include "cloud-broker/partition/partition_log.h"
#include "tests/sim/cluster/world.h"
#include "tests/support/batches.h"

namespace edgelog::sim::cluster {

namespace {
constexpr const char* filler_topic = "filler";
constexpr int filler_batches = 240;
constexpr std::size_t filler_batch_bytes = 10'000;
constexpr std::uint64_t room_left_max = 600'000;

std::string describe_disks(const std::vector<Node*>& nodes) {
  std::string text;
  for (Node* const node : nodes)
    text += fmt::format("; broker {} has {} bytes free and is {}", node->id().value(), *node->disk().free_bytes(),
                        !node->running()               ? "down"
                        : node->shard().store().full() ? "full"
                                                       : "not full");
  return text;
}
}  // namespace

// Returns the brokers that keep it.
std::vector<Node*> World::fill_topic() {
  wire::CreateTopicsRequest create;
  create.topics.push_back({filler_topic, 1, 3, {}, {{"retention.ms", "-1"}}});
  std::ignore = insist<wire::CreateTopicsResponse>(create, 7, [](const auto& response) {
    const wire::ErrorCode error = response.topics.at(0).error_code;
    return error == wire::ErrorCode::none || error == wire::ErrorCode::topic_already_exists;
  });
  pass(seconds(1));
  // A client learns only from its next request that a power cut has ended its connection, and then asks again. But the
  // first broker that answers must know the topic.
  wire::MetadataRequest find;
  find.topics.emplace().push_back({{}, filler_topic});
  const auto answered = std::make_shared<bool>(false);
  for (int tries = 0; tries < net_.size() * 3 && !*answered; ++tries) {
    admin_->call<wire::MetadataResponse>(some_broker(), find, 12, client_timeout, [this, answered](const auto* found) {
      if (found == nullptr) return say("find {}: the connection is lost", filler_topic);
      *answered = true;
      const auto& topic = found->topics.at(0);
      say("find {}: error {}", filler_topic, static_cast<int>(topic.error_code));
      if (topic.error_code == wire::ErrorCode::none) topics_[filler_topic] = topic.topic_id;
    });
    pass_until(client_timeout, [&] { return *answered; });
  }
  if (!topics_.contains(filler_topic)) return {};
  const PartitionId id{topics_.at(filler_topic), PartitionIndex{0}};
  std::vector<Node*> keepers;
  for (const auto& node : nodes_)
    if (node->shard().store().find(id) != nullptr) keepers.push_back(node.get());
  const auto complete = [&](Node* node) {
    return node->shard().store().find(id)->committed() >= Offset{filler_batches};
  };
  const bool filled = pass_until(seconds(30), [&] {
    for (Node* const node : keepers) {
      auto& partition = *node->shard().store().find(id);
      while (node->cluster().leading(id) == edgelog::broker::Leading::yes && partition.end() < Offset{filler_batches}) {
        Buffer batch = testing::make_batch({.value_bytes = filler_batch_bytes});
        if (partition.append(batch, edgelog::broker::Appender::client, node->wall()).error != 0) break;
      }
    }
    return std::ranges::all_of(keepers, complete);
  });
  return filled ? keepers : std::vector<Node*>{};
}

void World::copy_later(Node& node) {
  const WallMillis written = node.wall();
  pass(seconds(1));
  node.kill(true);
  node.lose_disk();
  const PartitionId id{topics_.at(filler_topic), PartitionIndex{0}};
  const auto copied = [&] {
    const auto* const partition = all_vote() ? node.shard().store().find(id) : nullptr;
    return partition != nullptr && partition->committed() >= Offset{filler_batches};
  };
  if (!checker_.expect(pass_until(seconds(30), copied), Check::progress, [] { return "an empty broker stays behind"; }))
    return;
  for (const auto& segment : node.shard().store().find(id)->log().segments())
    checker_.expect(segment.info.last_append_ms <= written.value(), Check::aged, [&] {
      return fmt::format("broker {} has made it {} ms younger", node.id().value(),
                         segment.info.last_append_ms - written.value());
    });
}

bool World::free_space() {
  if (chance(1, 3)) {
    say("the topic that fills the disks is deleted");
    const wire::DeleteTopicsRequest request{{{filler_topic, {}}}, {filler_topic}, wire::Millis{2'000}};
    return insist<wire::DeleteTopicsResponse>(request, 5, [](const auto& response) {
      const wire::ErrorCode error = response.topics.at(0).error_code;
      return error == wire::ErrorCode::none || error == wire::ErrorCode::unknown_topic_or_partition;
    });
  }
  const char* const setting = chance(1, 2) ? "retention.ms" : "retention.bytes";
  say("the topic that fills the disks gets {}=1000", setting);
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({2, filler_topic, {{setting, 0, "1000"}}});
  return insist<wire::IncrementalAlterConfigsResponse>(
      request, 1, [](const auto& response) { return response.topics.at(0).error_code == wire::ErrorCode::none; });
}

void World::fill_and_free() {
  settled_ = false;
  resting_ = -1;
  std::vector<Node*> full = fill_topic();
  if (!checker_.expect(!full.empty(), Check::progress, [] { return "a new topic takes no records"; })) return;
  if (replicas_ == 3 && checker_.flipped < 0 && may_lose_data()) copy_later(*full.front());
  if (chance(1, 3)) full.resize(1);
  for (Node* const node : full) {
    fault(Fault::full_disk);
    node->fill_disk(chance(1, 2) ? 0 : random_.below(room_left_max));
    if (chance(1, 2)) node->kill(chance(1, 2));
  }
  const auto all_are = [&](bool wanted) {
    return std::ranges::all_of(full,
                               [&](Node* node) { return node->running() && node->shard().store().full() == wanted; });
  };
  // A power cut returns space that was allocated ahead, and a broker with that much room is right to accept writes.
  // So the world takes that space too.
  const auto all_noticed = [&] {
    for (Node* const node : full)
      if (*node->disk().free_bytes() > 2 * room_left_max) node->fill_disk(room_left_max);
    return all_are(true);
  };
  checker_.expect(pass_until(seconds(5), all_noticed), Check::freed, [&] {
    return "a broker does not start on its full disk, or does not notice it" + describe_disks(full);
  });
  checker_.expect(free_space(), Check::freed, [] { return "the request is refused"; });
  checker_.expect(pass_until(seconds(30), [&] { return all_are(false); }), Check::freed,
                  [&] { return "a disk stays full" + describe_disks(full); });
  topics_.erase(filler_topic);
  for (Node* const node : full) node->empty_disk();
}

}  // namespace edgelog::sim::cluster
