#include "gateway/bridge/stuck_partitions.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

class StuckPartitionsTest : public testing::Test {
 protected:
  static Instant at(int second) { return Instant{} + seconds(second); }
  const client::TopicPartitionName doors{"doors", PartitionIndex{2}};
  StuckPartitions stuck;
};

TEST_F(StuckPartitionsTest, ALastingErrorIsNamedUntilThatPartitionTakesABatch) {
  stuck.produced(doors, wire::ErrorCode::kafka_storage_error, at(0), at(1));
  EXPECT_EQ(stuck.problem(at(9)), "");
  stuck.produced(doors, wire::ErrorCode::kafka_storage_error, at(9), at(9));
  stuck.produced({"other", PartitionIndex{0}}, wire::ErrorCode::none, at(9), at(9));
  stuck.reachable(doors, at(20));
  EXPECT_EQ(stuck.problem(at(20)),
            "cannot write to partition doors-2: KAFKA_STORAGE_ERROR; check the disk of its leader");
  stuck.produced(doors, wire::ErrorCode::none, at(21), at(21));
  EXPECT_EQ(stuck.problem(at(21)), "");
}

TEST_F(StuckPartitionsTest, ALeaderThatIsBackEndsItWithoutABatch) {
  stuck.produced(doors, wire::ErrorCode::leader_not_available, at(0), at(15));
  EXPECT_NE(stuck.problem(at(30)), "");
  stuck.reachable(doors, at(30));
  EXPECT_EQ(stuck.problem(at(30)), "");
}

}  // namespace
}  // namespace edgelog::gateway
