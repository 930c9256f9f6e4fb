#include "cloud-broker/group/assignors.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/prng.h"

namespace edgelog::broker::group {
namespace {

Uuid topic_number(std::uint64_t number) { return Uuid{static_cast<std::byte>(number + 1)}; }

// Members come and go, and each run starts from the result of the last.
struct Assigning {
  std::vector<TopicSizes> subscriptions;
  std::vector<std::size_t> members;
  std::vector<Partitions> shares;

  // Returns how many partitions were taken from members that are still there.
  std::size_t run(std::vector<Partitions> (*assignor)(const AssignorInput&) = assign_uniform) {
    shares.resize(members.size());
    AssignorInput input{subscriptions, {}};
    for (std::size_t i = 0; i < members.size(); ++i) input.members.push_back({members[i], &shares[i]});
    std::vector<Partitions> next = assignor(input);
    std::size_t moved = 0;
    for (std::size_t i = 0; i < members.size(); ++i)
      for (const TopicPartition& each : shares[i]) moved += next[i].contains(each) ? 0U : 1U;
    shares = std::move(next);
    return moved;
  }
  void remove(std::size_t member) {
    members.erase(members.begin() + static_cast<std::ptrdiff_t>(member));
    shares.erase(shares.begin() + static_cast<std::ptrdiff_t>(member));
  }
  void expect_each_partition_once() const {
    std::multiset<TopicPartition> given;
    Partitions wanted;
    for (std::size_t i = 0; i < members.size(); ++i) {
      for (const auto& [id, size] : subscriptions[members[i]])
        for (std::int32_t index = 0; index < size; ++index) wanted.insert({id, PartitionIndex{index}});
      for (const TopicPartition& each : shares[i]) {
        given.insert(each);
        EXPECT_TRUE(subscriptions[members[i]].contains(each.topic));
      }
    }
    EXPECT_TRUE(std::ranges::equal(given, wanted));
  }
  void expect_no_better_move() const {
    for (const Partitions& share : shares)
      for (const TopicPartition& each : share)
        for (std::size_t other = 0; other < members.size(); ++other)
          ASSERT_FALSE(subscriptions[members[other]].contains(each.topic) && shares[other].size() + 1 < share.size());
  }
};

TEST(UniformAssignor, MovesOnlyWhatANewMemberNeedsAndNothingWhenOneLeaves) {
  Assigning group{{{{topic_number(0), 1000}}}, std::vector<std::size_t>(99), {}};
  group.run();
  group.members.push_back(0);
  EXPECT_EQ(group.run(), 10U);
  for (const Partitions& share : group.shares) EXPECT_EQ(share.size(), 10U);
  group.remove(17);
  EXPECT_EQ(group.run(), 0U);
  group.expect_each_partition_once();
}

TEST(UniformAssignor, GivesANewMemberSomeOfEachTopic) {
  Assigning group{{{{topic_number(0), 4}, {topic_number(1), 4}}}, {0}, {}};
  group.run();
  group.members.push_back(0);
  group.run();
  EXPECT_EQ(std::ranges::count(group.shares[1], topic_number(0), &TopicPartition::topic), 2);
}

TEST(RangeAssignor, CutsTopicsOfOneSizeAlike) {
  Assigning group{{{{topic_number(0), 5}, {topic_number(1), 5}}}, {0, 0, 0}, {}};
  group.run(assign_range);
  std::vector<std::vector<std::int32_t>> indexes;
  for (const Partitions& share : group.shares) {
    indexes.emplace_back();
    for (const TopicPartition& each : share) indexes.back().push_back(each.index.value());
  }
  EXPECT_EQ(indexes, (std::vector<std::vector<std::int32_t>>{{0, 1, 0, 1}, {2, 3, 2, 3}, {4, 4}}));
}

TEST(Assignors, GiveEachPartitionOnceAndKeepTheirOwnResultWhateverIsSubscribed) {
  for (std::uint64_t seed = 0; seed < 200 && !HasFailure(); ++seed) {
    Prng random(seed);
    Assigning group{std::vector<TopicSizes>(4), {}, {}};
    for (std::uint64_t topic = 0; topic < 6; ++topic) {
      const auto size = static_cast<std::int32_t>(random.between(1, 20));
      for (TopicSizes& each : group.subscriptions)
        if (random.chance(1, 2)) each[topic_number(topic)] = size;
    }
    const auto assignor = seed % 4 == 0 ? assign_range : assign_uniform;
    for (int step = 0; step < 20; ++step) {
      if (group.members.empty() || random.chance(1, 2))
        group.members.push_back(random.below(4));
      else if (random.chance(1, 2))
        group.members[random.below(group.members.size())] = random.below(4);
      else
        group.remove(random.below(group.members.size()));
      group.run(assignor);
      group.expect_each_partition_once();
      if (assignor == assign_uniform) group.expect_no_better_move();
      EXPECT_EQ(group.run(assignor), 0U) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace edgelog::broker::group
