#include "cloud-broker/tier/edits.h"

#include <gtest/gtest.h>

namespace edgelog::broker::tier {
namespace {

// Object n has ten offsets and 100 bytes, and was appended in second n.
Manifest objects(std::int64_t count) {
  Manifest manifest;
  for (std::int64_t n = 0; n < count; ++n)
    replace(manifest, {manifest.entries.size(), 0},
            {std::to_string(n), false, Offset{10 * n}, Offset{10 * n + 10}, 100, 50, 0, n, 1'000 * n, 1'000 * n});
  return manifest;
}

TEST(TierEdits, AManifestStaysSmallAndItsPagesHoldTheRest) {
  const Manifest all = objects(5'000);
  Manifest folded = all;
  std::map<std::string, Manifest> pages;
  while (auto page = fold_page(folded, {.page_entries = 100}, "page" + std::to_string(pages.size())))
    pages[page->key] = *page;
  EXPECT_LT(folded.entries.size(), 300U);
  EXPECT_FALSE(folded.entries.front().page);
  EXPECT_EQ(successor({}, folded, LeaderEpoch{1}).bytes, 500'000U);
  for (std::size_t at = 0; at < folded.entries.size(); ++at)
    if (folded.entries[at].page) open_page(folded, at, pages.at(folded.entries[at].key));
  EXPECT_EQ(folded.entries, all.entries);
}

TEST(TierEdits, RetentionTakesWholeObjectsAndKeepsWhatItPromises) {
  const auto age_ms = [](std::int64_t stamp_ms) { return 10'000 - stamp_ms; };
  EXPECT_EQ(retained_start(objects(10), {-1, -1, 0, age_ms}), Offset{0});
  EXPECT_EQ(retained_start(objects(10), {7'000, -1, 0, age_ms}), Offset{30});
  EXPECT_EQ(retained_start(objects(10), {-1, 250, 0, age_ms}), Offset{70});
  EXPECT_EQ(retained_start(objects(10), {-1, 250, 150, age_ms}), Offset{90});
  EXPECT_EQ(retained_start(objects(10), {7'000, -1, 0, age_ms, Offset{15}}), Offset{10}) << "it waits for a lake";
  const auto week_later = [&](std::int64_t stamp_ms) { return age_ms(stamp_ms) + std::int64_t{7} * 86'400'000; };
  EXPECT_EQ(retained_start(objects(10), {7'000, -1, 0, week_later, Offset{15}}), Offset{30});
}

TEST(TierEdits, OnlyAPeriodThatIsOverIsMerged) {
  const Settings settings{.merge_period = seconds(5)};
  EXPECT_FALSE(mergeable(objects(5), {}, settings));
  EXPECT_EQ(mergeable(objects(6), {}, settings).value().count, 5U);
  EXPECT_FALSE(mergeable(objects(6), {.ms = 20'000}, settings)) << "it would outlive a tenth of the retention";
}

TEST(TierEdits, TheBucketIsNotBelievedBeyondWhereARecoveryWentBack) {
  const Tier tier{.end = Offset{100}, .epoch = LeaderEpoch{4}};
  std::vector<disklog::EpochStart> epochs{{LeaderEpoch{4}, Offset{20}}, {LeaderEpoch{5}, Offset{120}}};
  EXPECT_EQ(agreed_end(tier, epochs), Offset{100});
  epochs.back() = {LeaderEpoch{1'004}, Offset{75}};
  ASSERT_EQ(agreed_end(tier, epochs), Offset{75});
  Manifest manifest = objects(10);
  cut_at(manifest, Offset{75});
  EXPECT_EQ(manifest.entries.size(), 8U);
  EXPECT_EQ(manifest.entries.back().end, Offset{75});
}

TEST(TierCommits, OnlyTheFirstSuccessorOfTheLatestManifestFollows) {
  const TierKey partition{Uuid{}, PartitionIndex{0}};
  const Tiers tiers{{partition, {"f/", false, 5}}};
  EXPECT_TRUE(follows(tiers, partition, {"f/", false, 6}));
  for (const Tier& late : {Tier{"f/", false, 5}, Tier{"f/", false, 7}, Tier{"closed/", false, 6}})
    EXPECT_FALSE(follows(tiers, partition, late));
  EXPECT_FALSE(follows({}, partition, {"f/", false, 1}));
}

TEST(TierSettings, WhatEarlierVersionsAcceptedStaysInertWithoutABucket) {
  const TopicConfig tiered{{"remote.storage.enable", "true"}};
  const TopicConfig compacted{{"remote.storage.enable", "true"}, {"cleanup.policy", "compact"}};
  EXPECT_TRUE(refuse_tiering({}, tiered, {}));
  EXPECT_FALSE(refuse_tiering(tiered, compacted, {}));
  EXPECT_FALSE(refuse_tiering(tiered, {}, {}));
  EXPECT_TRUE(refuse_tiering({}, compacted, {.has_bucket = true}));
  EXPECT_FALSE(refuse_tiering(compacted, compacted, {.has_bucket = true}));
  EXPECT_FALSE(wants_tiering(compacted));
  EXPECT_TRUE(
      refuse_tiering({}, {{"remote.storage.enable", "true"}, {"local.retention.ms", "-1"}}, {.has_bucket = true}));
}

}  // namespace
}  // namespace edgelog::broker::tier
