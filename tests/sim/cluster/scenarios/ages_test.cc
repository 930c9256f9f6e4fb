// The age of records in a cluster: it survives copying, and neither a restore nor a long stop of all adds to it.
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/operator_configs.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {
namespace {

class Ages : public OnePartition {
 protected:
  void create_keeping(const std::string& retention_ms) {
    cluster.create_topic(topic, 1, {{"retention.ms", retention_ms}});
    cluster.pass(seconds(15));
    locate();
  }
  void stop_all_for(Duration time, bool restored) {
    cluster.pass(seconds(2));  // a crash loses the time of the very last records
    for (Node* const node : {first, second, third}) node->kill(true);
    for (Node* const node : {first, second, third}) {
      node->weather.clock_error = time;
      node->restored = restored;
      node->start();
    }
    cluster.reconnect();
    cluster.pass(seconds(15));
  }
  std::int64_t kept() { return log(leader()).end() - log(leader()).log_start(); }
  std::int64_t overdue() { return log(leader()).overdue(leader()->wall()); }
};

TEST_F(Ages, SurviveTheReplacementOfEveryBroker) {
  create_keeping("70000");
  write(3);
  cluster.pass(seconds(30));
  write(2);
  for (Node* const node : {first, second, third}) {
    replace_disk(node);
    cluster.pass(seconds(10));
  }
  cluster.pass(seconds(5));
  EXPECT_EQ(kept(), 5);
  cluster.pass(seconds(10));
  EXPECT_EQ(kept(), 2);
  cluster.pass(seconds(30));
  for (Node* const node : {first, second, third}) EXPECT_EQ(log(node).size_bytes(), 0U);
}

TEST_F(Ages, ARestoredClusterKeepsItsRecordsWhoeverLeadsUntilAnOperatorErasesThem) {
  create_keeping("600000");
  write(3);
  stop_all_for(seconds(1800), true);
  EXPECT_EQ(overdue(), 3);
  for (Node* const node : {first, second, third}) {
    replace_disk(node);
    cluster.pass(seconds(15));
    EXPECT_EQ(kept(), 3);
  }
  EXPECT_EQ(overdue(), 3);
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({4, "", {{std::string(wire::expire_action), 0, "overdue"}}});
  EXPECT_EQ(cluster.call<wire::IncrementalAlterConfigsResponse>(*second, request, 1).topics.at(0).error_code,
            wire::ErrorCode::none);
  cluster.pass(seconds(5));
  for (Node* const node : {first, second, third}) EXPECT_EQ(log(node).size_bytes(), 0U);
}

TEST_F(Ages, AShortStopOfAllCountsAndALongOneDoesNot) {
  create_keeping("600000");
  write(1);
  stop_all_for(seconds(1800), false);
  EXPECT_EQ(kept(), 0);
  write(2);
  stop_all_for(seconds(30 * 86'400), false);
  EXPECT_EQ(kept(), 2);
}

TEST_F(Ages, ALongStopOfOneBrokerCounts) {
  create_keeping("3600000");
  write(2);
  first->kill(true);
  for (Node* const node : {first, second, third}) node->weather.clock_error = seconds(3000);
  cluster.pass(seconds(5));
  write(1);
  for (Node* const node : {first, second, third}) node->weather.clock_error = seconds(5000);
  first->start();
  cluster.reconnect();
  cluster.pass(seconds(30));
  ASSERT_EQ(leader(), first);
  EXPECT_EQ(kept(), 1);
  for (Node* const node : {first, second, third}) node->weather.clock_error = seconds(7000);
  cluster.pass(seconds(5));
  EXPECT_EQ(kept(), 0);
}

}  // namespace
}  // namespace edgelog::sim::cluster
