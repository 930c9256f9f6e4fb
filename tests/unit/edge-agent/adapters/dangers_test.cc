// What the driver tells the uplink of dangers, and how it sends them.
#include <gtest/gtest.h>

#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

void deliver_everything(Bench& bench) {
  bench.uplink.up = true;
  bench.driver->connected();
  bench.list_topics({"rooms"});
  do bench.settle();
  while (bench.answer_all() > 0);
  ASSERT_TRUE(bench.driver->core().all_acknowledged());
}

TEST(Dangers, OneInAnyStreamIsHeldUntilTheLogHasItAlsoAcrossARestart) {
  Bench bench("json");
  bench.uplink.up = false;
  bench.deliver("events/rooms/hall", R"({"temperature":21,"smoke":false})");
  EXPECT_FALSE(bench.uplink.danger);
  bench.deliver("events/rooms/hall", R"({"smoke":true})");
  EXPECT_EQ(bench.uplink.danger, bench.moment.now);
  bench.deliver("events/rooms/hall", R"({"smoke":false})");
  bench.settle();
  bench.driver->tend();
  EXPECT_TRUE(bench.uplink.danger);

  Config config;
  config.agent = "edge-1";
  bench.uplink.danger.reset();
  bench.open("json", config, true, 43);
  EXPECT_TRUE(bench.uplink.danger);
}

TEST(Dangers, ADeliveredOneIsNotHeldAgainByARepeatOrARestart) {
  Bench bench("json");
  bench.deliver("events/rooms/hall", R"({"smoke":true})");
  deliver_everything(bench);
  EXPECT_FALSE(bench.uplink.danger);
  bench.uplink.up = false;
  bench.driver->disconnected();
  bench.deliver("events/rooms/hall", R"({"smoke":true})");
  bench.settle();
  EXPECT_FALSE(bench.uplink.danger);

  Config config;
  config.agent = "edge-1";
  bench.open("json", config, true, 43);
  EXPECT_FALSE(bench.uplink.danger);
}

TEST(Dangers, OneEndsTheLingerOfItsStreamAndLaterReadingsLingerAgain) {
  Config config;
  config.defaults.linger = seconds(300);
  Bench bench("json", config);
  bench.driver->connected();
  bench.list_topics({"rooms"});
  const auto delivers = [&bench](const char* event) {
    bench.deliver("events/rooms/hall", event);
    do bench.settle();
    while (bench.answer_all() > 0);
    return bench.driver->core().all_acknowledged();
  };
  EXPECT_FALSE(delivers(R"({"temperature":21})"));
  EXPECT_TRUE(delivers(R"({"smoke":true})"));
  EXPECT_FALSE(delivers(R"({"temperature":22})"));
}

TEST(Dangers, ItsStreamIsSentBeforeOthers) {
  Bench bench("json");
  bench.uplink.up = false;
  for (const char* stream : {"climate", "zigbee"}) bench.deliver(fmt::format("events/{}/hall", stream), R"({"n":1})");
  bench.deliver("events/rooms/hall", R"({"smoke":true})");
  bench.settle();
  bench.driver->connected();
  bench.list_topics({"climate", "zigbee", "rooms"});
  bench.settle();
  bench.uplink.up = true;  // Until now, all three batches had to wait.
  bench.driver->settle();
  ASSERT_FALSE(bench.uplink.sent.empty());
  EXPECT_EQ(bench.uplink.sent.front().topic, uplink::up_topic("edge-1", "rooms"));
}

}  // namespace
}  // namespace edgelog::agent
