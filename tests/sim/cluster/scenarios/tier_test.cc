#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/tier/claims.h"
#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/keys.h"
#include "common/record/check.h"
#include "common/wire/delete_topics.h"
#include "common/wire/fetch.h"
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/list_offsets.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {
namespace {

class Tiered : public OnePartition {
 protected:
  using Configs = std::vector<wire::CreateTopicsRequest::Topic::Config>;
  using ErrorCode = wire::ErrorCode;

  Tiered() : OnePartition(brokers, ThreeBrokers::Start::with_bucket) {}
  void create_tiered(Configs more = {{"local.retention.bytes", "30000"}}) {
    more.insert(more.end(), {{"segment.bytes", "25000"}, {"remote.storage.enable", "true"}});
    cluster.create_topic(topic, 1, std::move(more));
    cluster.pass(seconds(15));
    locate();
  }
  // Record n has the timestamp 1000 + n.
  void write_and_wait(int records, Duration wait = seconds(10)) {
    for (int i = 0; i < records; ++i)
      ASSERT_EQ(produce({.value_bytes = record_bytes, .timestamp = 1'000 + written++}).error_code, ErrorCode::none);
    cluster.pass(wait);
  }
  ErrorCode alter(const Configs& configs) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 2;
    resource.resource_name = topic;
    for (const auto& each : configs) resource.configs.push_back({each.name, 0, each.value});
    return cluster.call<wire::IncrementalAlterConfigsResponse>(*leader(), request, 1).topics.at(0).error_code;
  }
  // Reads on from `next`, for at most so long. Gives the first error.
  ErrorCode consume(Offset& next, int fetches_max = 400) {
    for (int fetches = 0; fetches < fetches_max && next < Offset{written}; ++fetches) {
      wire::FetchRequest request;
      request.max_bytes = 1 << 20;
      request.min_bytes = 1;
      request.max_wait_ms = wire::Millis{500};
      request.topics.emplace_back().topic = topic;
      auto& wanted = request.topics.back().partitions.emplace_back();
      wanted.fetch_offset = next;
      wanted.partition_max_bytes = 50'000;
      ErrorCode error = ErrorCode::none;
      cluster.call<wire::FetchResponse>(*leader(), request, 11, [&](const wire::FetchResponse& response) {
        const auto& answer = response.topics.at(0).partitions.at(0);
        error = answer.error_code;
        for (Bytes rest = *answer.records; const auto batch = record::next_batch(rest); next = next + 1)
          EXPECT_EQ(record::parse_header(*batch)->max_timestamp, 1'000 + next.value());
      });
      if (error != ErrorCode::none) return error;
    }
    return ErrorCode::none;
  }
  void expect_readable_from(std::int64_t start) {
    Offset next{start};
    EXPECT_EQ(consume(next), ErrorCode::none);
    EXPECT_EQ(next.value(), written);
  }
  std::int64_t offset_at(std::int64_t timestamp) {
    wire::ListOffsetsRequest request;
    request.topics.emplace_back().name = topic;
    request.topics.back().partitions.emplace_back().timestamp = timestamp;
    return cluster.call<wire::ListOffsetsResponse>(*leader(), request, 9).topics.at(0).partitions.at(0).offset.value();
  }
  std::vector<std::string> keys(std::string_view ending) { return keys_in(cluster.bucket(), ending); }
  static std::vector<std::string> keys_in(const SimBucket& bucket, std::string_view ending) {
    std::vector<std::string> found;
    for (const auto& [key, bytes] : bucket.objects)
      if (key.find("/data/") != std::string::npos && key.ends_with(ending)) found.push_back(key);
    return found;
  }
  static ::testing::AssertionResult notes(Node* node, std::string_view about) {
    const std::string text = node->shard().tier().problem_text();
    return ::testing::AssertionResult(text.find(about) != std::string::npos) << text;
  }

  std::string latest_manifest() { return leader()->shard().tier().history(id)->manifest; }
  std::string all_problems() {
    std::string all;
    for (Node* const node : {first, second, third}) all += node->shard().tier().problem_text();
    return all;
  }

  std::int64_t written = 0;
};

TEST_F(Tiered, AReplacedBrokerCopiesOnlyTheTailAndDoesNotRaiseTheLogStart) {
  create_tiered();
  write_and_wait(40);
  const Offset tail = log(first).local_start();
  ASSERT_GE(tail, Offset{30});

  replace_disk(third);
  cluster.pass(seconds(15));
  EXPECT_FALSE(third->cluster().observes());
  EXPECT_EQ(log(third).local_start(), tail);
  EXPECT_LT(third->shard().store().metrics().appended_bytes.value(), 12U * record_bytes);
  third->kill(true);  // the two offsets are apart on its disk, too
  third->start();
  cluster.pass(seconds(5));
  for (Node* const node : {first, second, third}) EXPECT_EQ(log(node).log_start(), Offset{0});

  replace_disk(second);
  cluster.pass(seconds(15));
  first->kill(false);
  cluster.pass(seconds(10));
  EXPECT_EQ(offset_at(-2), 0);
  expect_readable_from(0);
}

TEST_F(Tiered, ALeaderWhoseCopyIsEmptyDoesNotTakeTheHistoryForExpired) {
  create_tiered({{"local.retention.ms", "1000"}, {"retention.ms", "86400000"}});
  write_and_wait(10);
  ASSERT_EQ(log(first).local_start(), Offset{10});
  for (Node* const node : {second, third}) {
    replace_disk(node);
    cluster.pass(seconds(15));
  }
  first->kill(false);
  cluster.pass(seconds(10));
  EXPECT_EQ(offset_at(-2), 0);
  expect_readable_from(0);
}

TEST_F(Tiered, OffsetsAreFoundByTimeAndByMarkInBothTiers) {
  create_tiered();
  write_and_wait(40);
  for (const std::int64_t offset : {0, 7, 29, 39}) EXPECT_EQ(offset_at(1'000 + offset), offset);
  EXPECT_EQ(offset_at(2'000), -1);
  EXPECT_EQ(offset_at(-3), 39);
  EXPECT_EQ(offset_at(-4), log(first).local_start().value());
  EXPECT_EQ(offset_at(-5), 39);

  ASSERT_EQ(produce({.value_bytes = record_bytes, .timestamp = 5'000}).base_offset, Offset{written++});
  write_and_wait(10);
  ASSERT_GT(log(first).local_start(), Offset{40});
  EXPECT_EQ(offset_at(-3), 40);
}

TEST_F(Tiered, ADeadBucketCostsNoRecordAndResetsNoConsumer) {
  create_tiered();
  write_and_wait(20);
  const Offset tail = log(first).local_start();
  cluster.bucket().set(BucketFault::dead, 100);
  write_and_wait(20, seconds(20));
  EXPECT_EQ(log(first).local_start(), tail);
  EXPECT_TRUE(notes(first, "Uploads of events-0 are behind"));
  EXPECT_TRUE(notes(first, "s3://simulated does not answer"));
  EXPECT_NE(first->shard().tier().overdue(), "");
  EXPECT_GE(first->shard().tier().metrics().pending_seconds.value(), 19);
  expect_readable_from(tail.value());
  Offset next{0};
  EXPECT_EQ(consume(next, 10), ErrorCode::none) << "at first the consumer only waits";
  EXPECT_EQ(consume(next), ErrorCode::kafka_storage_error);

  cluster.bucket().set(BucketFault::dead, 0);
  cluster.pass(seconds(45));
  EXPECT_GE(log(first).local_start(), Offset{30});
  EXPECT_EQ(first->shard().tier().problem_text(), "");
  expect_readable_from(0);
}

TEST_F(Tiered, ABrokerWithAnotherBucketKeepsItsRecordsAndSaysWhy) {
  create_tiered();
  third->kill(false);
  third->bucket = cluster.other_bucket().port(third->machine());
  third->start();
  write_and_wait(20);
  EXPECT_GT(log(second).local_start(), Offset{0});
  EXPECT_EQ(log(third).local_start(), Offset{0});
  EXPECT_TRUE(notes(third, "All brokers need the same `url`"));

  cluster.move(topic, {third->id(), first->id(), second->id()});
  cluster.pass(seconds(30));
  ASSERT_EQ(leader(), third);
  write_and_wait(2, seconds(20));
  EXPECT_TRUE(notes(third, "has nothing below")) << "it must not take the manifest for lost";
  EXPECT_TRUE(keys_in(cluster.other_bucket(), ".batches").empty());
}

TEST_F(Tiered, ACrowdedDiskIsTrimmedWithoutALocalRetention) {
  create_tiered({});
  for (Node* const node : {first, second, third}) node->fill_disk(3'000'000);
  for (int round = 0; round < 20; ++round) write_and_wait(20, seconds(3));
  EXPECT_GT(log(first).local_start(), Offset{100});
  expect_readable_from(0);
}

TEST_F(Tiered, AFailingBackupIsNamedThoughNoUploadWaits) {
  create_tiered();
  cluster.bucket().set(BucketFault::dead, 100);
  cluster.pass(seconds(30));
  EXPECT_NE(all_problems().find("not being backed up to the bucket: s3://simulated does not answer"),
            std::string::npos);
  cluster.bucket().set(BucketFault::dead, 0);
  cluster.pass(seconds(30));
  EXPECT_EQ(all_problems(), "");
}

TEST_F(Tiered, TurningItOffAndOnAtOnceLeavesNoGap) {
  create_tiered();
  // The controller and the leader look at the settings at different moments.
  for (int off_ms = 50; off_ms < 600 && !HasFailure(); off_ms += 70) {
    write_and_wait(20);
    ASSERT_EQ(alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}), ErrorCode::none);
    cluster.pass(milliseconds(off_ms));
    ASSERT_EQ(alter({{"remote.storage.enable", "true"}, {"remote.log.delete.on.disable", "false"}}), ErrorCode::none);
    cluster.pass(seconds(5));
    write_and_wait(2);
    EXPECT_EQ(offset_at(-5), written - 1);
    expect_readable_from(offset_at(-2));
  }
}

TEST_F(Tiered, RetentionAndDeletionsReachTheBucket) {
  create_tiered();
  write_and_wait(40);
  const std::uint64_t before = first->shard().tier().history(id)->bytes;
  ASSERT_EQ(delete_before(Offset{13}), ErrorCode::none);
  cluster.pass(seconds(10));
  EXPECT_EQ(first->shard().tier().history(id)->bytes, before / 40 * 27);
  expect_readable_from(13);

  ASSERT_EQ(alter({{"retention.bytes", "100000"}}), ErrorCode::none);
  cluster.pass(seconds(10));
  EXPECT_GT(log(third).log_start(), Offset{20});
  EXPECT_LE(log(third).log_start(), Offset{31});

  ASSERT_EQ(alter({{"retention.ms", "1000"}}), ErrorCode::none);
  cluster.pass(seconds(90));
  EXPECT_EQ(log(third).log_start(), Offset{40});
  EXPECT_EQ(keys(".batches").size(), 0U);

  wire::DeleteTopicsRequest request;
  request.topics.push_back({topic, {}});
  ASSERT_EQ(cluster.call<wire::DeleteTopicsResponse>(*first, request, 6).topics.at(0).error_code, ErrorCode::none);
  cluster.pass(seconds(90));
  EXPECT_EQ(keys("").size(), 0U);
}

TEST_F(Tiered, ObjectsExpireByThemselvesWhileTheirPartitionGrows) {
  create_tiered({{"local.retention.bytes", "30000"}, {"retention.ms", "60000"}});
  for (int round = 0; round < 10; ++round) write_and_wait(4, seconds(10));
  EXPECT_GE(log(first).log_start(), Offset{12});
  EXPECT_LE(log(first).log_start(), Offset{20});
  expect_readable_from(20);
}

TEST_F(Tiered, TheScrubUploadsAgainWhatIsOnDiskAndNamesTheRest) {
  create_tiered({});
  write_and_wait(4);
  const std::string damaged = keys(".batches").at(0);
  cluster.bucket().objects.at(damaged)[10] ^= std::byte{1};
  cluster.pass(seconds(120));
  EXPECT_EQ(first->shard().tier().metrics().repairs.value(), 1U);
  EXPECT_FALSE(cluster.bucket().objects.contains(damaged));
  EXPECT_EQ(first->shard().tier().problem_text(), "");

  ASSERT_EQ(alter({{"local.retention.ms", "1000"}}), ErrorCode::none);
  cluster.pass(seconds(10));
  const std::string lost = keys(".batches").at(0);
  const Buffer copy = cluster.bucket().objects.extract(lost).mapped();
  cluster.pass(seconds(60));
  EXPECT_TRUE(notes(first, "Offsets 0 to 3 of events-0 are damaged in the bucket"));
  EXPECT_TRUE(notes(first, lost));
  cluster.bucket().objects[lost] = copy;
  cluster.pass(seconds(10));
  EXPECT_EQ(first->shard().tier().problem_text(), "");
  expect_readable_from(0);
}

TEST_F(Tiered, ALostCopyOfAManifestOrPageCostsNothingAndIsWrittenAgain) {
  create_tiered();
  write_and_wait(60, seconds(30));
  ASSERT_FALSE(keys(".page").empty());
  for (const std::string& key : keys(".page")) cluster.bucket().objects.at(key).back() ^= std::byte{1};
  const std::string lost = latest_manifest();
  cluster.bucket().objects.erase(lost);
  expect_readable_from(0);
  cluster.pass(seconds(120));
  EXPECT_NE(latest_manifest(), lost);
  for (const std::string& key : keys(".page"))
    EXPECT_EQ(cluster.bucket().objects.at(key), cluster.bucket().objects.at(tier::spare_key(key)));
  EXPECT_EQ(all_problems(), "");
}

TEST_F(Tiered, UploadsGoOnWithoutALostManifestAndWhatItListedIsNamedAndKept) {
  create_tiered();
  write_and_wait(20);
  const std::int64_t tail = log(first).local_start().value();
  const std::string lost = latest_manifest();
  const Buffer copy = cluster.bucket().objects.extract(lost).mapped();
  cluster.bucket().objects.at(tier::spare_key(lost)).back() ^= std::byte{1};
  write_and_wait(20, seconds(60));
  EXPECT_EQ(offset_at(-5), 39);
  EXPECT_GT(log(third).local_start(), Offset{30});
  EXPECT_TRUE(notes(first, "Offsets 0 to " + std::to_string(tail - 1) + " of events-0 are damaged in the bucket"));
  EXPECT_EQ(offset_at(-2), 0);
  expect_readable_from(tail);

  cluster.bucket().objects[lost] = copy;
  write_and_wait(2, seconds(60));
  expect_readable_from(0);
  EXPECT_EQ(all_problems(), "");
}

TEST_F(Tiered, ALostManifestOfAQuietPartitionIsReplacedAndRetentionTakesWhatItListed) {
  create_tiered();
  write_and_wait(20);
  const std::string lost = latest_manifest();
  for (const std::string& copy : {lost, tier::spare_key(lost)}) cluster.bucket().objects.erase(copy);
  cluster.pass(seconds(60));
  EXPECT_NE(latest_manifest(), lost);
  ASSERT_EQ(alter({{"retention.ms", "1000"}}), ErrorCode::none);
  cluster.pass(seconds(90));
  EXPECT_EQ(keys(".batches").size(), 0U);
  EXPECT_EQ(all_problems(), "");
}

TEST_F(Tiered, AnUploadOfAWholeLogEndsAlthoughSomeRequestsFail) {
  create_tiered({});
  write_and_wait(400, seconds(30));
  const std::string lost = latest_manifest();
  for (const std::string& copy : {lost, tier::spare_key(lost)}) cluster.bucket().objects.erase(copy);
  cluster.bucket().set(BucketFault::throttled, 20);
  write_and_wait(1, seconds(60));
  EXPECT_EQ(offset_at(-5), 400);
}

TEST_F(Tiered, ReadingAheadDoesNotStarveABlockThatFillsTheCache) {
  for (int each = 0; each < brokers; ++each) {
    cluster.at(each).kill(false);
    cluster.at(each).tier_settings.cache_bytes = 100'000;
    cluster.at(each).start();
  }
  cluster.pass(seconds(5));
  cluster.reconnect();
  cluster.create_topic(topic, 1, {{"remote.storage.enable", "true"}, {"local.retention.ms", "1000"}});
  cluster.pass(seconds(15));
  locate();
  write_and_wait(3);
  ASSERT_EQ(produce({.value_bytes = 95'000, .timestamp = 1'000 + written++}).error_code, ErrorCode::none);
  for (int round = 0; round < 10; ++round) write_and_wait(1, seconds(3));
  ASSERT_GT(log(leader()).local_start(), Offset{10});
  Offset next{0};
  EXPECT_EQ(consume(next, 60), ErrorCode::none);
  EXPECT_EQ(next.value(), written);
}

// Its successor would take those claims for a copy of the cluster.
TEST_F(Tiered, AControllerWithoutAMajorityRenewsNoClaim) {
  create_tiered();
  const auto claims = [this] {
    std::set<std::string> found;
    for (const auto& [key, bytes] : cluster.bucket().objects)
      if (tier::parse_claim(key)) found.insert(key);
    return found;
  };
  for (int round = 0; round < 5; ++round) {
    std::vector<Node*> others{first, second, third};
    std::erase_if(others, [](Node* node) {
      return node->cluster().leading({edgelog::broker::metadata_topic_id, PartitionIndex{0}}) ==
             edgelog::broker::Leading::yes;
    });
    for (Node* const node : others) node->kill(false);
    cluster.pass(milliseconds(1'500));
    const auto before = claims();
    ASSERT_FALSE(before.empty());
    cluster.pass(seconds(3));
    EXPECT_TRUE(std::ranges::includes(before, claims())) << round;
    for (Node* const node : others) node->start();
    cluster.pass(milliseconds(20'000 + 400 * round));
    EXPECT_FALSE(std::ranges::includes(before, claims())) << round;
  }
  EXPECT_EQ(all_problems(), "");
}

TEST_F(Tiered, OneCopiedDirectoryDoesNotMakeTheClusterACopy) {
  create_tiered();
  for (Node* const node : {first, second, third}) {
    write_and_wait(4);
    node->kill(false);
    node->back_up();
    ASSERT_TRUE(node->return_disk());
    node->start();
    cluster.pass(seconds(30));
    cluster.reconnect();
    EXPECT_EQ(all_problems(), "");
  }
  expect_readable_from(0);

  for (Node* const node : {first, second, third}) {
    node->kill(false);
    node->back_up();
    ASSERT_TRUE(node->return_disk());
  }
  for (Node* const node : {first, second, third}) node->start();
  cluster.pass(seconds(30));
  EXPECT_TRUE(notes(first, "--take-over"));
}

// The parameters: how many records the copied metadata knows to be in the bucket, and which broker's copy is newest.
class RecoveredTier : public Tiered, public ::testing::WithParamInterface<std::tuple<int, int>> {};

TEST_P(RecoveredTier, ReplicasThatCaughtUpFromTheBucketServeAllOfItWithoutTheNewestDisk) {
  const auto [uploaded, machine] = GetParam();
  Node& newest = cluster.at(machine);
  const auto back_up = [this](Node& node) {
    node.kill(false);
    node.back_up();
    node.start();
    cluster.pass(seconds(15));
    cluster.reconnect();
  };
  create_tiered({});
  write_and_wait(uploaded);
  for (Node* const node : {first, second, third})
    if (node != &newest) back_up(*node);
  cluster.bucket().set(BucketFault::dead, 100);
  write_and_wait(20);
  back_up(newest);
  auto unswept = cluster.bucket().objects;
  cluster.bucket().set(BucketFault::dead, 0);
  cluster.pass(seconds(15));
  ASSERT_EQ(offset_at(-5), written - 1);
  cluster.bucket().objects.merge(unswept);

  for (Node* const node : {first, second, third}) {
    node->kill(false);
    ASSERT_TRUE(node->return_disk());
    node->tier_settings.upload_interval = seconds(3600);
  }
  recover_together({first, second, third});
  ASSERT_EQ(std::max({log(first).local_start(), log(second).local_start(), log(third).local_start()}).value(), written);
  EXPECT_EQ(leader()->shard().tier().history(id)->end.value(), written);
  newest.kill(false);
  cluster.pass(seconds(15));
  cluster.reconnect();
  expect_readable_from(0);
}

INSTANTIATE_TEST_SUITE_P(Copies, RecoveredTier, ::testing::Combine(::testing::Values(0, 4), ::testing::Range(0, 3)));

TEST_F(Tiered, TurningItOffMustSayWhatBecomesOfTheHistory) {
  create_tiered();
  write_and_wait(20);
  const Offset tail = log(first).local_start();
  EXPECT_EQ(alter({{"remote.storage.enable", "false"}}), ErrorCode::invalid_config);
  EXPECT_EQ(alter({{"cleanup.policy", "compact"}}), ErrorCode::invalid_config);

  ASSERT_EQ(alter({{"remote.log.copy.disable", "true"}}), ErrorCode::none);
  write_and_wait(10);
  EXPECT_EQ(offset_at(-5), 19);
  expect_readable_from(0);

  ASSERT_EQ(alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}), ErrorCode::none);
  cluster.pass(seconds(90));
  EXPECT_GE(log(third).log_start(), tail);
  EXPECT_LE(log(third).log_start(), Offset{20});
  EXPECT_EQ(keys("").size(), 0U);
  expect_readable_from(20);
}

}  // namespace
}  // namespace edgelog::sim::cluster
