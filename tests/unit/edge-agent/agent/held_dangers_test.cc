#include "edge-agent/agent/held_dangers.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

TEST(HeldDangers, EachKindOfDangerCountsInAnySpelling) {
  for (const char* event : {R"({"smoke":true})", R"({"n":1,"waterLeak":1})", R"({"Smoke_2":"on"})", R"({"gas":true})",
                            R"({"carbon_monoxide":true})", R"({"heat_alarm":true})", R"({"event":"duress"})"})
    EXPECT_TRUE(HeldDangers().is_new("hall", event)) << event;
}

TEST(HeldDangers, ReadingsAndLesserAlarmsDoNotCount) {
  for (const char* event :
       {R"({"smoke":false})", R"({"smoke":null})", R"({"gas":1234.5})", R"({"tamper":true})",
        R"({"event":"forced","room":"gas"})", R"({"heating":true})", R"({"smoker":true})", R"("smoke)"})
    EXPECT_FALSE(HeldDangers().is_new("hall", event)) << event;
}

TEST(HeldDangers, AValueMeansWhatItMeansToTheWatch) {
  for (const char* event : {R"({"smoke":1.0})", R"({"smoke":"ON"})", R"({"water_leak":"Yes"})"})
    EXPECT_TRUE(HeldDangers().is_new("hall", event)) << event;
  for (const char* event : {R"({"smoke":"OFF"})", R"({"smoke":"False"})", R"({"smoke":0.0})", R"({"smoke":"clear"})",
                            R"({"water_leak":"unavailable"})", R"({"gas":"1234.5 m3"})", R"({"gas":{"m3":1}})"})
    EXPECT_FALSE(HeldDangers().is_new("hall", event)) << event;
}

TEST(HeldDangers, AFieldThatHasHeldAnAmountRaisesNoneByANumber) {
  HeldDangers dangers;
  EXPECT_FALSE(dangers.is_new("garage", R"({"carbon_monoxide":3})"));
  EXPECT_FALSE(dangers.is_new("garage", R"({"carbon_monoxide":1})"));
  EXPECT_TRUE(dangers.is_new("hall", R"({"carbon_monoxide":1})"));
  EXPECT_TRUE(dangers.is_new("garage", R"({"carbon_monoxide":true})"));
}

TEST(HeldDangers, AStandingDangerCountsOnceAndAPulseEachTime) {
  HeldDangers dangers;
  EXPECT_TRUE(dangers.is_new("hall", R"({"smoke":true})"));
  EXPECT_FALSE(dangers.is_new("hall", R"({"smoke":true,"battery":90})"));
  EXPECT_TRUE(dangers.is_new("attic", R"({"smoke":true})"));
  EXPECT_FALSE(dangers.is_new("hall", R"({"smoke":false})"));
  EXPECT_TRUE(dangers.is_new("hall", R"({"smoke":true})"));
  EXPECT_TRUE(dangers.is_new("hall", R"({"smoke":true,"momentary":true})"));
}

TEST(HeldDangers, ARestartKeepsThoseThatAreStillInTheBacklog) {
  HeldDangers before, after;
  before.add(Instant{1}, StreamId{3}, EventIndex{70});
  before.add(Instant{2}, StreamId{4}, EventIndex{5});
  after.restore(Instant{9}, {{}, {before.notes(), {"site", before.notes().entries + "x"}}});
  after.keep_only([](StreamId, EventIndex index) { return index == EventIndex{70}; });
  EXPECT_TRUE(after.holds(StreamId{3}));
  EXPECT_FALSE(after.holds(StreamId{4}));
  EXPECT_EQ(after.raised_at(), Instant{9});
  after.keep_only([](StreamId, EventIndex) { return false; });
  EXPECT_FALSE(after.raised_at());
}

}  // namespace
}  // namespace edgelog::agent
