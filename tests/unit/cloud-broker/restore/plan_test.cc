#include "cloud-broker/restore/plan.h"

#include <gtest/gtest.h>

#include "cloud-broker/restore/readers.h"

namespace edgelog::restore {
namespace {

using Source = PartitionPlan::Source;

class RestorePlan : public ::testing::Test {
 protected:
  static constexpr Uuid doors{std::byte{7}}, lifts{std::byte{8}};
  const broker::TierKey key{doors, PartitionIndex{0}};

  RestorePlan() {
    file.heading = {WallMillis{1'000}, "cluster", {NodeId{1}}, LeaderEpoch{5}, {}};
    file.metadata.generation.name = bucket.timeline.name = "old";
    bucket.timeline.backup.emplace().at = WallMillis{2'000};
    bucket.timeline.backup->generation.name = "old";
    for (tier::Snapshot* const metadata : {&file.metadata, &bucket.metadata}) set_topic(*metadata, "doors", doors);
  }
  static void add(tier::Snapshot& metadata, const broker::MetadataRecord& record) {
    const broker::EncodedMetadata encoded = broker::encode(record);
    ASSERT_TRUE(metadata.add(encoded.key, encoded.value ? std::optional(Bytes(*encoded.value)) : std::nullopt));
  }
  static void set_topic(tier::Snapshot& metadata, const std::string& name, Uuid id,
                        const std::string& retention = "-1") {
    const broker::TopicConfig config{{"remote.storage.enable", "true"}, {"retention.ms", retention}};
    add(metadata, broker::TopicRecord{name, broker::TopicRecord::Value{id, 1, config}});
  }
  void file_has(int start, int first_on_disk, int end) {
    file.held[key] = {Offset{start}, Offset{first_on_disk}, Offset{end}, 500};
  }
  static History history(int start, int end) {
    History made{{"old/data/", false, 1, "manifest", Offset{start}, Offset{end}, LeaderEpoch{5}},
                 {"manifest", Offset{start}, Offset{end}, {}, {}, {}}};
    if (start < end) made.manifest.entries.push_back({"object", false, Offset{start}, Offset{end}});
    made.manifest.epochs.push_back({LeaderEpoch{5}, Offset{0}, {}});
    return made;
  }
  History& bucket_has(int start, int end) { return bucket.newest[key] = history(start, end); }
  // Checks the source and the range of the partition.
  Plan expect(Source source, int start, int end, Choices choices = {}) {
    Plan plan = make_plan({&file, &bucket}, choices, "new");
    EXPECT_EQ(plan.partitions.at(key).source, source);
    EXPECT_EQ(plan.partitions.at(key).start.value(), start);
    EXPECT_EQ(plan.partitions.at(key).end.value(), end);
    return plan;
  }

  Outline file;
  Findings bucket;
};

TEST_F(RestorePlan, TheBucketContinuesTheFile) {
  file_has(0, 0, 1000);
  bucket_has(0, 2000);
  const Plan plan = expect(Source::bucket, 0, 2000);
  EXPECT_EQ(plan.continued.at(0).count, 1000);
  EXPECT_TRUE(plan.conflicts.empty() && plan.left_in_bucket.empty() && plan.lost.empty());
  EXPECT_EQ(plan.metadata.generation.borrowed, std::vector<std::string>{"old"});
}

TEST_F(RestorePlan, TheFilesMomentNamesWhatItLeaves) {
  file_has(0, 600, 1000);
  bucket_has(0, 2000);
  const Plan plan = expect(Source::file, 0, 1000, {.as_of_file = true});
  EXPECT_EQ(plan.partitions.at(key).history_end, Offset{600});
  EXPECT_EQ(plan.left_in_bucket.at(0).count, 1000);
}

TEST_F(RestorePlan, WhatAShortRetentionHasErasedComesBackFromTheFile) {
  file_has(0, 0, 1000);
  bucket_has(1000, 1000);
  set_topic(bucket.metadata, "doors", doors, "1000");
  const Plan plan = expect(Source::file, 0, 1000);
  EXPECT_EQ(plan.returning.at(0).count, 1000);
  EXPECT_EQ(plan.metadata.controller.find("doors")->config.at("retention.ms"), "-1");
}

TEST_F(RestorePlan, ARetentionThatWasRaisedSinceStays) {
  file_has(0, 0, 1000);
  bucket_has(0, 2000);
  set_topic(file.metadata, "doors", doors, "1000");
  EXPECT_EQ(expect(Source::bucket, 0, 2000).metadata.controller.find("doors")->config.at("retention.ms"), "-1");
}

TEST_F(RestorePlan, EachGivesWhatTheOtherLacks) {
  file_has(0, 0, 1000);
  bucket_has(500, 2000);
  EXPECT_EQ(expect(Source::file_and_later, 0, 2000).returning.at(0).count, 500);
  bucket_has(0, 2000).losses.push_back({Offset{100}, Offset{200}, "damaged"});
  expect(Source::file_and_later, 0, 2000);
}

TEST_F(RestorePlan, AHoleNeedsAChoice) {
  file_has(0, 0, 1000);
  bucket_has(1500, 2000);
  const Conflict conflict = make_plan({&file, &bucket}, {}, "new").conflicts.at(0);
  EXPECT_EQ(std::pair(conflict.in_file.count, conflict.in_bucket.count),
            (std::pair<std::int64_t, std::int64_t>(1000, 500)));
  EXPECT_EQ(expect(Source::file, 0, 1000, {.keep = Keep::file}).left_in_bucket.at(0).count, 500);
  EXPECT_EQ(expect(Source::bucket, 1500, 2000, {.keep = Keep::bucket}).left_in_file.at(0).count, 1000);
}

TEST_F(RestorePlan, ALaterFileIsWholeAfterAnEarlierOneHasTakenOver) {
  file_has(0, 1500, 2000);
  bucket_has(0, 1000);
  bucket.of_file[key] = history(0, 1800);
  EXPECT_TRUE(expect(Source::file, 0, 2000).conflicts.empty());

  bucket_has(0, 1200).manifest.epochs.push_back({LeaderEpoch{2000}, Offset{1000}, {}});
  EXPECT_EQ(make_plan({&file, &bucket}, {}, "new").conflicts.at(0).in_bucket.count, 200);
  expect(Source::file, 0, 2000, {.keep = Keep::file});
}

TEST_F(RestorePlan, AManifestThatAnHeirHasSweptIsNamedAsLostAndNotAwaited) {
  file_has(0, 600, 1000);
  bucket.timeline.name = bucket.timeline.backup->generation.name = "heir";
  bucket.timeline.backup->generation.borrowed = {"old"};
  (bucket.of_file[key] = history(0, 800)).damage = "404 NoSuchKey";
  expect(Source::file, 0, 1000);  // Nobody has deleted it, so the operator may find a copy.
  std::swap(bucket.timeline.backup->generation.borrowed, bucket.timeline.backup->generation.owned);
  EXPECT_EQ(expect(Source::file, 600, 1000).lost, std::vector<std::string>{"doors-0: offsets 0 to 599"});
}

TEST_F(RestorePlan, ADeletedTopicStaysSetAsideIfTheFileHasOtherEventsAtItsOffsets) {
  file_has(0, 400, 1000);
  broker::Aside deleted{doors, "doors", 1, {}, broker::Aside::Cause::deleted};
  deleted.parts.push_back({key.second, bucket_has(0, 800).tier});
  add(bucket.metadata, broker::AsideRecord{"id", deleted});
  add(file.metadata, broker::TierRecord{key, history(0, 400).tier});
  EXPECT_TRUE(expect(Source::file, 0, 1000).metadata.controller.asides().at("id").purged);

  bucket.newest[key].manifest.epochs.push_back({LeaderEpoch{2000}, Offset{400}, {}});
  const Plan plan = expect(Source::file, 0, 1000, {.keep = Keep::file});
  EXPECT_FALSE(plan.metadata.controller.asides().at("id").purged);
}

TEST_F(RestorePlan, ATopicThatWasMadeAgainNeedsAChoice) {
  file_has(0, 0, 1000);
  set_topic(bucket.metadata, "doors", lifts);
  bucket.newest[{lifts, PartitionIndex{0}}] = history(0, 30);
  EXPECT_EQ(make_plan({&file, &bucket}, {}, "new").conflicts.size(), 1U);
  EXPECT_EQ(expect(Source::file, 0, 1000, {.keep = Keep::file}).left_in_bucket.at(0).count, 30);
  EXPECT_EQ(make_plan({&file, &bucket}, {.keep = Keep::bucket}, "new").metadata.controller.find("doors")->id, lifts);
}

TEST_F(RestorePlan, ATopicWhoseUploadsEndedIsCutShortAlthoughItPassesTheFile) {
  const auto is_cut_short = [this] {
    return topics_cut_short(expect(Source::bucket, 0, 2000, {.keep = Keep::file}), bucket, file.heading.at)
        .contains("doors");
  };
  file_has(0, 0, 1000);
  const broker::Tier uploaded = bucket_has(0, 2000).tier;
  EXPECT_TRUE(is_cut_short()) << "the metadata was saved before the partition had a folder";
  add(bucket.metadata, broker::TierRecord{key, uploaded});
  EXPECT_FALSE(is_cut_short());
  add(bucket.metadata, broker::TopicRecord{"doors", broker::TopicRecord::Value{doors, 1, {{"retention.ms", "-1"}}}});
  EXPECT_TRUE(is_cut_short()) << "its tiering was turned off";
  add(bucket.metadata, broker::TopicRecord{"doors", std::nullopt});
  EXPECT_TRUE(is_cut_short()) << "it was deleted";
  set_topic(bucket.metadata, "doors", lifts);
  EXPECT_TRUE(is_cut_short()) << "it was made again";
}

TEST_F(RestorePlan, UsersAreThoseOfTheBucketUnlessTheFilesMomentIsWanted) {
  file_has(0, 0, 10);
  const Buffer removed{std::byte{1}, std::byte{4}, std::byte{'a'}}, added{std::byte{1}, std::byte{4}, std::byte{'b'}};
  file.metadata.records[removed] = bucket.metadata.records[added] = Buffer(1);
  const auto newest = expect(Source::file, 0, 10).metadata.records;
  EXPECT_TRUE(newest.contains(added) && !newest.contains(removed));
  const auto earlier = expect(Source::file, 0, 10, {.as_of_file = true}).metadata.records;
  EXPECT_TRUE(!earlier.contains(added) && earlier.contains(removed));
}

TEST_F(RestorePlan, AnEarlierTimelineNamesTheHeirThatItLeavesBehind) {
  bucket_has(0, 10);
  bucket.timeline.listing.successors = {"heir"};
  bucket.generations = {bucket.timeline, {"heir", tier::Backup{}}};
  EXPECT_EQ(make_plan({nullptr, &bucket}, {}, "new").left_in_bucket.at(0).name,
            "all topics of a later cluster that ran until 1970-01-01T00:00:00.000Z");
  bucket.generations.back() = {"heir", std::nullopt, "all its backups are damaged"};
  file_has(0, 0, 10);
  EXPECT_EQ(make_plan({&file, &bucket}, {}, "new").left_in_bucket.at(0).name, "all topics of a later cluster");
}

TEST_F(RestorePlan, WithoutTheBucketItNamesTheHistoryAsLost) {
  file_has(0, 600, 1000);
  EXPECT_EQ(make_plan({&file}, {}, "new").lost, std::vector<std::string>{"doors-0: offsets 0 to 599"});
}

}  // namespace
}  // namespace edgelog::restore
