#include "streams/kafka/group_checkpoints.h"

#include <gtest/gtest.h>
#include <librdkafka/rdkafka_mock.h>

#include "common/rdkafka/writer.h"

namespace edgelog::streams {
namespace {

// Against librdkafka's own mock brokers.
TEST(GroupReader, FollowsANewCoordinator) {
  constexpr std::int16_t offset_fetch = 9;
  const auto owner = *rdkafka::KafkaWriter::open({{}, {{"test.mock.num.brokers", "3"}}});
  rd_kafka_mock_cluster_t* cluster = rd_kafka_handle_mock_cluster(owner->handle());
  const rdkafka::KafkaSettings settings{{rd_kafka_mock_cluster_bootstraps(cluster)}, {}};
  GroupReader groups(settings);
  for (const int coordinator : {1, 2, 3}) {
    rd_kafka_mock_coordinator_set(cluster, "group", "writer", coordinator);
    const auto checkpoints = groups.read("writer");
    ASSERT_TRUE(checkpoints) << "coordinator " << coordinator << ": " << checkpoints.error().what;
    for (int i = 0; i < 10; ++i)  // By itself, a mock broker answers for any group.
      rd_kafka_mock_broker_push_request_error_rtts(cluster, coordinator, offset_fetch, 1,
                                                   RD_KAFKA_RESP_ERR_NOT_COORDINATOR, 0);
  }
}

TEST(GroupReader, SurvivesACoordinatorThatReturnsAfterATimeout) {
  const auto owner = *rdkafka::KafkaWriter::open({{}, {{"test.mock.num.brokers", "1"}}});
  rd_kafka_mock_cluster_t* cluster = rd_kafka_handle_mock_cluster(owner->handle());
  rdkafka::KafkaSettings settings{{rd_kafka_mock_cluster_bootstraps(cluster)}, {{"reconnect.backoff.max.ms", "100"}}};
  rd_kafka_mock_broker_set_down(cluster, 1);
  GroupReader groups(settings);
  settings.request_ms = 200;
  EXPECT_EQ(groups.read("writer").error().code, Code::timeout);
  rd_kafka_mock_broker_set_up(cluster, 1);
  settings.request_ms = 60'000;
  EXPECT_TRUE(groups.read("writer"));
}

}  // namespace
}  // namespace edgelog::streams
