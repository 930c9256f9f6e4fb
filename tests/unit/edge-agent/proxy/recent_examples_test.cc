#include "edge-agent/proxy/recent_examples.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

Instant at_minute(int minute) { return Instant{} + seconds(60 * minute); }

TEST(RecentExamples, OneThatGoesOnKeepsNoOtherOneListed) {
  RecentExamples examples;
  EXPECT_TRUE(examples.add("mended", at_minute(0)));
  EXPECT_TRUE(examples.add("goes on", at_minute(1)));
  EXPECT_FALSE(examples.add("goes on", at_minute(59)));
  EXPECT_EQ(examples.text(), "goes on; mended");
  examples.expire(at_minute(60));
  EXPECT_EQ(examples.text(), "goes on");
  examples.expire(at_minute(119));
  EXPECT_TRUE(examples.empty());
}

TEST(RecentExamples, AFifthReplacesOnlyOneThatHasStopped) {
  RecentExamples examples;
  for (const char* one : {"a", "b", "c", "d", "e"}) examples.add(one, at_minute(0));
  EXPECT_EQ(examples.text(), "a; b; c; d");
  for (const char* one : {"a", "c", "d", "e", "f"}) examples.add(one, at_minute(5));
  EXPECT_EQ(examples.text(), "a; c; d; e");
}

}  // namespace
}  // namespace edgelog::agent
