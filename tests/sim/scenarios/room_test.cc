// Who gets the last room of a small disk.
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

class Room : public ::testing::Test, public Bench {
 protected:
  Room() { config.defaults.when_full = agent::WhenFull::block; }
  agent::Outcome offer(const std::string& topic, bool alarm = false) {
    step(agent::Usage{store.bytes(), false, true, disk_bytes});
    agent::Taken in;
    in.awaited = subscribes;
    in.alarm = alarm;
    return take(topic, in).outcome;
  }
  int fill(const std::string& topic) {
    int count = 0;
    while (count < 1000 && offer(topic) == agent::Outcome::taken) ++count;
    return count;
  }

  std::int64_t disk_bytes = 20'000;
  bool subscribes = false;
};

TEST_F(Room, ReadingsLeaveRoomForDoorsAndDoorsForAlarms) {
  open();
  EXPECT_LT(fill("climate"), 1000);
  EXPECT_GT(fill("doors"), 5);
  EXPECT_EQ(offer("doors"), agent::Outcome::blocked);
  disk_bytes /= 2;
  EXPECT_EQ(offer("alarms"), agent::Outcome::taken);
  EXPECT_EQ(offer("climate", true), agent::Outcome::taken);
  EXPECT_TRUE(gone.empty()) << "no setting allows a drop";
}

TEST_F(Room, AStreamThatDropsItsOldestGivesWayUnlessItsPriorityIsHigher) {
  config.streams["climate"].when_full = agent::WhenFull::drop_oldest;
  config.streams["debug"] = {.priority = -1, .when_full = agent::WhenFull::block};
  open();
  EXPECT_EQ(fill("climate"), 1000);
  EXPECT_EQ(fill("debug"), 0);
  EXPECT_GT(fill("meters"), 100);
  for (const auto& event : gone) EXPECT_EQ(event.topic, "climate");
}

TEST_F(Room, ASubscribersStreamBorrowsAndThenDropsWithAGap) {
  config.defaults.bytes_max = 1'000;
  config.defaults.borrows = subscribes = true;
  open();
  EXPECT_GT(fill("climate"), 100);
  EXPECT_EQ(offer("climate"), agent::Outcome::dropped);
  EXPECT_EQ(gaps.back().count, 2);
  EXPECT_EQ(offer("climate", true), agent::Outcome::taken);
  EXPECT_TRUE(gone.empty());
}

TEST_F(Room, ASubscriberWaitsIfTheFileSaysSoAndTheStreamIsReportedFull) {
  subscribes = true;
  open();
  fill("climate");
  disk_bytes -= 100;
  EXPECT_EQ(offer("climate"), agent::Outcome::blocked);
  EXPECT_EQ(core->status().back().state.state, static_cast<std::int8_t>(uplink::StreamPhase::full));
}

TEST_F(Room, ADiskThatOthersHaveFilledTakesAlarmsFromTheReserve) {
  open();
  step(agent::Usage{0, true, true});
  EXPECT_EQ(take("doors").outcome, agent::Outcome::blocked);
  EXPECT_EQ(take("alarms").outcome, agent::Outcome::taken);
  step(agent::Usage{0, true, false});
  EXPECT_EQ(take("alarms").outcome, agent::Outcome::blocked) << "deletions need the rest";
}

}  // namespace
}  // namespace edgelog::sim::edge
