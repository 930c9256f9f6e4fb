#include "common/rdkafka/reader.h"

#include <gtest/gtest.h>
#include <librdkafka/rdkafka_mock.h>

#include "common/rdkafka/writer.h"

namespace edgelog::rdkafka {
namespace {

// Against librdkafka's own mock broker.
struct KafkaReaderTest : testing::Test {
  KafkaReaderTest() { rd_kafka_mock_topic_create(cluster, "events", 1, 1); }

  std::unique_ptr<KafkaWriter> writer = *KafkaWriter::open({{}, {{"test.mock.num.brokers", "1"}}});
  rd_kafka_mock_cluster_t* cluster = rd_kafka_handle_mock_cluster(writer->handle());
  KafkaSettings settings{{rd_kafka_mock_cluster_bootstraps(cluster)}, {{"fetch.wait.max.ms", "10"}}};
  Place place{"events", 0};
};

TEST_F(KafkaReaderTest, SkipsFencesAndNothingElse) {
  const std::vector<Header> fence{{"edgelog.fence", "1"}};
  ASSERT_TRUE(writer->send("events", {}, fence));
  ASSERT_TRUE(writer->send("events", {"key", "value", 0, 1234}, fence));
  ASSERT_TRUE(writer->send("events", {"tombstone", std::nullopt}, {}));
  ASSERT_TRUE(writer->send("events", {}, {}));
  ASSERT_TRUE(writer->send("events", {}, fence));
  ASSERT_TRUE(writer->flush());

  const auto reader = *KafkaReader::open_alone(settings);
  ASSERT_TRUE(reader->read_from({{place, 0}}));
  std::vector<Record> records;
  for (int i = 0; i < 600 && !*reader->at_end(); ++i) reader->poll(10, 1000, milliseconds(100), records);
  ASSERT_EQ(records.size(), 3U);
  EXPECT_EQ(records[0].offset, 1);
  EXPECT_EQ(records[0].at_ms, 1234);
  EXPECT_EQ(reader->headers(records[0]), fence);
  EXPECT_EQ(records[2].offset, 3);
  EXPECT_EQ(reader->positions(), (Positions{{place, 5}}));
  EXPECT_EQ(*reader->high_watermarks(), reader->positions());
}

TEST_F(KafkaReaderTest, GivesUpOnABrokerThatStopsAnswering) {
  settings.request_ms = 300;
  const auto reader = *KafkaReader::open(settings, "group", {"events"});
  for (int i = 0; !reader->ends(place); ++i) ASSERT_LT(i, 200);
  rd_kafka_mock_broker_set_rtt(cluster, 1, 2'000'000);
  reader->commit({{place, 0}});
  EXPECT_EQ(reader->ends(place).error().code, Code::timeout);
  rd_kafka_mock_broker_set_down(cluster, 1);
  EXPECT_FALSE(reader->ends(place));
}

TEST_F(KafkaReaderTest, SurvivesAssignmentsInQuickSuccession) {
  const auto reader = *KafkaReader::open_alone(settings);
  ASSERT_TRUE(reader->ends(place));
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(reader->read_from({{place, 0}}));
}

TEST(ListOffsets, FollowsANewLeaderWithAClientThatDoesNothingElse) {
  const auto owner = *KafkaWriter::open({{}, {{"test.mock.num.brokers", "2"}}});
  rd_kafka_mock_cluster_t* cluster = rd_kafka_handle_mock_cluster(owner->handle());
  rd_kafka_mock_topic_create(cluster, "events", 1, 2);
  const auto client = *make_client(RD_KAFKA_CONSUMER, {{rd_kafka_mock_cluster_bootstraps(cluster)}, {}}, {}, {}, {});
  const auto ask = [&] { return list_offsets(client.get(), {{"events", 0}}, RD_KAFKA_OFFSET_END, 60'000); };
  for (const int leader : {1, 2, 1}) {
    rd_kafka_mock_partition_set_leader(cluster, "events", 0, leader);
    for (int i = 0; !ask(); ++i) ASSERT_LT(i, 3) << "leader " << leader;
  }
}

TEST(KafkaProperties, ThoseThatCannotWorkAreRefusedByName) {
  EXPECT_TRUE(check_properties({{"partition.assignment.strategy", "roundrobin"}}));
  for (const char* key : {"partition.assignment.strategy", "no.such.property"})
    EXPECT_NE(check_properties({{key, "cooperative-sticky"}}).error().what.find(key), std::string::npos);
}

}  // namespace
}  // namespace edgelog::rdkafka
