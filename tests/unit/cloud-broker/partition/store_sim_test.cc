#include "tests/support/store_sim.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/store_model.h"

namespace edgelog::testing {
namespace {

// Many more run as `edgelog-sim broker`; these are here so that a change of the store meets them first.
TEST(StoreSim, HoldsForTheFirstSeeds) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const auto result = run_store_sim(seed, {});
    ASSERT_EQ(result.failure, "") << "seed " << seed;
  }
}

TEST(StoreSim, TheSameSeedTellsTheSameStory) {
  for (const std::uint64_t seed : {3, 4}) {
    std::string first, second;
    for (auto* story : {&first, &second}) {
      run_store_sim(
          seed, [story](Instant now, std::string_view line) { *story += fmt::format("{} {}\n", now.value(), line); });
    }
    EXPECT_FALSE(first.empty());
    EXPECT_EQ(first, second);
  }
}

// A crash kept the first batch of an id's new beginning, and lost that the id had been forgotten.
TEST(StoreSim, AProducerThatBeganAnewSendsNoBatchOfItsEarlierNumbersAgain) {
  ModelPartition model;
  for (const int records : {5, 7}) {
    ModelBatch batch;
    batch.base = model.end();
    batch.end = batch.base + records;
    batch.producer = {ProducerId{1}, ProducerEpoch{0}, Sequence{0}, records, Offset{batch.base}};
    batch.spec.records = records;
    model.batches.push_back(batch);
  }
  const broker::Producers producers = model.replay({});
  ASSERT_EQ(model.sent.at(1).size(), 1U);
  EXPECT_EQ(model.sent.at(1).front().records, 7);
  EXPECT_TRUE(producers.check(model.batches.back().producer).duplicate);
}

}  // namespace
}  // namespace edgelog::testing
