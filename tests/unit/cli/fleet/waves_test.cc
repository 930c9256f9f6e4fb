#include "cli/fleet/waves.h"

#include <gmock/gmock.h>

namespace edgelog::ops::cli {
namespace {

using testing::ElementsAre;

// The sizes of the waves, if each site maps `messages`, and `failing` of every hundred fail.
std::vector<std::size_t> wave_sizes(Waves waves, std::size_t failing, std::int64_t messages = 1) {
  std::vector<std::size_t> sizes;
  for (auto wave = waves.next(); !wave.empty(); wave = waves.next()) {
    sizes.push_back(wave.size());
    const std::size_t failed = wave.size() * failing / 100;
    if (!waves.finish({wave.size() - failed, messages}, failed).empty()) break;
  }
  return sizes;
}

Waves waves_of(std::size_t waiting, Waves::Done done = {}, bool needs_messages = true) {
  return {std::vector<std::string>(waiting, "site"), done, needs_messages};
}

TEST(Waves, OneSiteOnePercentTenPercentAndTheRest) {
  EXPECT_THAT(wave_sizes(waves_of(10'000), 5), ElementsAre(1, 99, 900, 9000));
  EXPECT_THAT(wave_sizes(waves_of(20), 0), ElementsAre(1, 1, 18));
  EXPECT_THAT(wave_sizes(waves_of(1), 0), ElementsAre(1));
}

TEST(Waves, ABundleThatFailsEverywhereIsTriedByOneSite) {
  for (const std::size_t sites : {2U, 20U, 10'000U}) EXPECT_THAT(wave_sizes(waves_of(sites), 100), ElementsAre(1));
  EXPECT_THAT(wave_sizes(waves_of(10'000), 6), ElementsAre(1, 99));
}

TEST(Waves, ABundleThatHasMappedNothingGoesNoFurther) {
  EXPECT_THAT(wave_sizes(waves_of(100), 0, 0), ElementsAre(1));
  EXPECT_THAT(wave_sizes(waves_of(99, {1, 0}), 0), ElementsAre(1, 8, 90));
  EXPECT_THAT(wave_sizes(waves_of(100, {}, false), 0, 0), ElementsAre(1, 9, 90));
}

TEST(Waves, ARepeatedCommandResumes) { EXPECT_THAT(wave_sizes(waves_of(9700, {300, 1}), 0), ElementsAre(700, 9000)); }

TEST(Waves, SitesThatHaveFailedMustPassBeforeAnyOtherGetsIt) {
  const auto repeated = [](std::size_t done, std::size_t retries) {
    return Waves(std::vector<std::string>(1000 - done, "site"), {done, 1}, true, {retries, 0});
  };
  EXPECT_THAT(wave_sizes(repeated(0, 3), 100), ElementsAre(1));
  EXPECT_THAT(wave_sizes(repeated(20, 30), 100), ElementsAre(30));
  EXPECT_THAT(wave_sizes(repeated(100, 6), 100), ElementsAre(6));
  EXPECT_THAT(wave_sizes(repeated(20, 30), 0), ElementsAre(30, 50, 900));
  EXPECT_THAT(wave_sizes(repeated(97, 3), 100), ElementsAre(3, 900));
}

TEST(Waves, EarlierFailuresCountTogetherThoughSomeAreOfflineOrInAnotherWave) {
  const auto repeated = [](std::size_t waiting, Waves::Failed earlier) {
    return Waves(std::vector<std::string>(waiting, "site"), {91, 1}, true, earlier);
  };
  EXPECT_THAT(wave_sizes(repeated(904, {4, 5}), 100), ElementsAre(4));
  EXPECT_THAT(wave_sizes(repeated(904, {4, 5}), 0), ElementsAre(4, 5, 895));
  EXPECT_THAT(wave_sizes(repeated(859, {9, 0}), 100), ElementsAre(4, 5));
}

}  // namespace
}  // namespace edgelog::ops::cli
