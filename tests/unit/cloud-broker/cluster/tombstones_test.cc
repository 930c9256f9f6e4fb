// A key that was deleted stays so in copies that are made meanwhile.
#include <gtest/gtest.h>

#include "cloud-broker/cluster/assignments.h"
#include "cloud-broker/cluster/followers.h"
#include "cloud-broker/partition/partition_log.h"
#include "tests/support/store_world.h"

namespace edgelog::broker::cluster {
namespace {

constexpr NodeId leader{1}, copying{2};

// Broker 1 leads a compacted partition whose first record was deleted by the second one.
class CompactedPartition : public ::testing::Test {
 protected:
  CompactedPartition() {
    world.config.replicated = true;
    world.config.maintenance_interval = seconds(1);
    world.open();
    TopicSettings settings;
    settings.cleanup_delete = false;
    settings.cleanup_compact = true;
    settings.segment_bytes = 2'000;
    settings.delete_retention_ms = 0;
    partition = &world.create(2, settings);
    replicas.emplace(*world.store, leader, 1,
                     Replicas::Events{[](NodeId, const VotesRequest&) {}, [](std::span<Partition* const>) {},
                                      [](const PartitionId&, Replica&) {}, [] {}});
    assignments.emplace(*replicas);
    followers.emplace(*replicas, Followers::Events{[this](const Asked&, const ReplicateResponse& response,
                                                          const std::vector<Buffer>&) {
                                                     for (const auto& item : response.items)
                                                       fetch_statuses.push_back(item.fetch_status);
                                                   },
                                                   [] {}});
    replicas->open(world.now, *partition, {leader});
    replicas->wake(world.now);
    assignments->want(partition->id(), {{leader}});
    put("gone", "value");
    record::BatchBuilder builder;
    builder.reset();
    builder.append(1'000, as_bytes("gone"), std::nullopt);
    record::Compressor compressor;
    Buffer tombstone = builder.finish({}, compressor);
    EXPECT_EQ(partition->append(tombstone, Appender::client, world.wall).error, 0);
    fill();
  }

  void put(const std::string& key, const std::string& value) {
    EXPECT_EQ(world.append(*partition, {.key = key, .value = value}).error, 0);
  }
  void fill() {
    for (int i = 0; i < 60; ++i) put("key " + std::to_string(i % 3), "value");
    flush();
  }
  void flush() {
    world.commit();
    replicas->flushed(std::vector{partition});
  }
  void compact() {
    for (int i = 0; i < 3; ++i) {
      fill();
      for (int n = 0; n < 2; ++n) world.tick(seconds(2));
    }
  }
  bool has_tombstone() {
    const auto read = partition->read(Offset{1}, 1, true, partition->committed());
    return record::parse_header(read.batches)->base_offset == Offset{1};
  }
  std::vector<FetchStatus> ask(const raft::Position& position) {
    fetch_statuses.clear();
    followers->request(
        world.now, {.connection = {}, .ticket = {}, .peer = copying},
        {{{partition->id(), replicas->find(partition->id())->core.epoch(), position, Offset{-1}, true, true, false}}});
    followers->end_of_turn(world.now, world.wall);
    return fetch_statuses;
  }

  testing::StoreWorld world;
  Partition* partition = nullptr;
  std::optional<Replicas> replicas;
  std::optional<Followers> followers;
  std::optional<Assignments> assignments;
  std::vector<FetchStatus> fetch_statuses;
};

TEST_F(CompactedPartition, ATombstoneStaysWhileSomebodyIsToGetACopy) {
  assignments->want(partition->id(), {{leader, copying}});
  compact();
  EXPECT_TRUE(has_tombstone());
  assignments->want(partition->id(), {{leader}});
  compact();
  EXPECT_FALSE(has_tombstone());
}

// It has the value from the leader before, and this one has nothing left that deletes it.
TEST_F(CompactedPartition, ACopyThatMayLackATombstoneBeginsAgain) {
  compact();
  ASSERT_FALSE(has_tombstone());
  assignments->want(partition->id(), {{leader, copying}});
  const LeaderEpoch epoch = replicas->find(partition->id())->core.epoch();
  EXPECT_EQ(ask({epoch, Offset{1}}), std::vector{FetchStatus::too_old});
  EXPECT_EQ(ask({LeaderEpoch{-1}, Offset{0}}), std::vector{FetchStatus::follows});
  EXPECT_EQ(ask({epoch, Offset{1}}), std::vector{FetchStatus::follows});
}

// Its broker had not deleted it yet when it was wanted again.
TEST_F(CompactedPartition, ACopyOfACancelledMoveBeginsAgain) {
  const LeaderEpoch epoch = replicas->find(partition->id())->core.epoch();
  assignments->want(partition->id(), {{leader, copying}});
  EXPECT_EQ(ask({LeaderEpoch{-1}, Offset{0}}), std::vector{FetchStatus::follows});
  EXPECT_EQ(ask({epoch, Offset{1}}), std::vector{FetchStatus::follows});
  assignments->want(partition->id(), {{leader}});
  compact();
  ASSERT_FALSE(has_tombstone());
  assignments->want(partition->id(), {{leader, copying}});
  EXPECT_EQ(ask({epoch, Offset{1}}), std::vector{FetchStatus::old_copy});
}

}  // namespace
}  // namespace edgelog::broker::cluster
