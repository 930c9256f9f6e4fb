#include "cloud-broker/group/assignors.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace edgelog::broker::group {

namespace {

class Balancer {
 public:
  explicit Balancer(const AssignorInput& input)
      : input_(input), shares_(input.members.size()), loads_(input.subscriptions.size()) {
    keep_previous();
    for (std::size_t member = 0; member < shares_.size(); ++member) loads_of(member).insert(load(member));
    for (std::size_t index = 0; index < loads_.size(); ++index)
      for (const auto& [id, size] : input.subscriptions[index]) {
        topics_[id].size = size;
        if (!loads_[index].empty()) topics_[id].subscriptions.push_back(index);
      }
  }

  std::vector<Partitions> run() && {
    hand_out_the_rest();
    while (even_out()) {
    }
    return std::move(shares_);
  }

 private:
  using Load = std::pair<std::size_t, std::size_t>;  // how many partitions, and which member
  struct Topic {
    std::int32_t size = 0;
    std::vector<std::size_t> subscriptions;
  };

  Load load(std::size_t member) const { return {shares_[member].size(), member}; }
  std::set<Load>& loads_of(std::size_t member) { return loads_[input_.members[member].topics]; }

  void keep_previous() {
    for (std::size_t member = 0; member < shares_.size(); ++member) {
      const TopicSizes& topics = input_.subscriptions[input_.members[member].topics];
      for (const TopicPartition& partition : *input_.members[member].previous) {
        const auto topic = topics.find(partition.topic);
        if (topic != topics.end() && partition.index.value() < topic->second && kept_.insert(partition).second)
          shares_[member].insert(shares_[member].end(), partition);
      }
    }
  }

  Load least_loaded(const Topic& topic) const {
    Load least{SIZE_MAX, 0};
    for (const std::size_t index : topic.subscriptions) least = std::min(least, *loads_[index].begin());
    return least;
  }

  void give(std::size_t member, const TopicPartition& partition) {
    loads_of(member).erase(load(member));
    shares_[member].insert(partition);
    loads_of(member).insert(load(member));
  }

  void take(std::size_t member, const TopicPartition& partition) {
    loads_of(member).erase(load(member));
    shares_[member].erase(partition);
    loads_of(member).insert(load(member));
  }

  // Topics with few takers go first, so that the others can fill the gaps.
  void hand_out_the_rest() {
    std::set<std::pair<std::size_t, Uuid>> order;
    for (const auto& [id, topic] : topics_)
      if (!topic.subscriptions.empty()) order.emplace(topic.subscriptions.size(), id);
    for (const auto& [takers, id] : order) {
      const Topic& topic = topics_.at(id);
      for (TopicPartition each{id, PartitionIndex{0}}; each.index.value() < topic.size;
           each.index = PartitionIndex{each.index.value() + 1})
        if (!kept_.contains(each)) give(least_loaded(topic).second, each);
    }
  }

  // Every move lowers the sum of the squared loads, so this ends. False: nothing was moved.
  bool even_out() {
    std::set<Load, std::greater<>> givers;
    for (std::size_t member = 0; member < shares_.size(); ++member) givers.insert(load(member));
    bool moved = false;
    while (!givers.empty()) {
      const std::size_t giver = givers.extract(givers.begin()).value().second;
      const auto partition = spare_of(giver);
      if (!partition) continue;
      const std::size_t taker = least_loaded(topics_.at(partition->topic)).second;
      givers.erase(load(taker));
      take(giver, *partition);
      give(taker, *partition);
      givers.insert({load(giver), load(taker)});
      last_moved_ = partition->topic;
      moved = true;
    }
    return moved;
  }

  // Topics take turns, so that a new member does not get all of one busy topic.
  std::optional<TopicPartition> spare_of(std::size_t giver) const {
    const Partitions& share = shares_[giver];
    if (share.empty()) return std::nullopt;
    const auto after = [&](const Uuid& topic) {
      const auto next = share.upper_bound({topic, PartitionIndex{INT32_MAX}});
      return next == share.end() ? share.begin() : next;
    };
    const auto first = after(last_moved_);
    auto each = first;
    do {
      if (least_loaded(topics_.at(each->topic)).first + 1 < share.size()) return *each;
      each = after(each->topic);
    } while (each != first);
    return std::nullopt;
  }

  const AssignorInput& input_;
  std::vector<Partitions> shares_;
  std::vector<std::set<Load>> loads_;  // of the members with each subscription
  std::map<Uuid, Topic> topics_;
  Partitions kept_;
  Uuid last_moved_{};
};

}  // namespace

std::vector<Partitions> assign_uniform(const AssignorInput& input) { return Balancer(input).run(); }

std::vector<Partitions> assign_range(const AssignorInput& input) {
  std::vector<std::int32_t> subscribers(input.subscriptions.size());
  for (const auto& member : input.members) ++subscribers[member.topics];
  struct Rest {
    std::int32_t takers = 0, next = 0;
  };
  std::map<Uuid, Rest> rests;
  for (std::size_t index = 0; index < subscribers.size(); ++index)
    for (const auto& [id, size] : input.subscriptions[index]) rests[id].takers += subscribers[index];

  std::vector<Partitions> shares;
  for (const auto& member : input.members) {
    Partitions& share = shares.emplace_back();
    for (const auto& [id, size] : input.subscriptions[member.topics]) {
      Rest& rest = rests[id];
      const std::int32_t end = rest.next + (size - rest.next + rest.takers - 1) / rest.takers;
      for (; rest.next < end; ++rest.next) share.insert(share.end(), {id, PartitionIndex{rest.next}});
      --rest.takers;
    }
  }
  return shares;
}

}  // namespace edgelog::broker::group
