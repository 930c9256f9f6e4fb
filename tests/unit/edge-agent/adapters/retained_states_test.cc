// Which retained messages are events for a subscriber, with the notes in a real log.
#include "edge-agent/mapping/retained_states.h"

#include <gtest/gtest.h>

#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

struct Subscriber : Bench {
  Subscriber() : Bench("zigbee2mqtt-2") {}

  // Whether it is stored.
  bool gets(Arrival arrival, const std::string& device, const std::string& payload) {
    intake->deliver_subscribed("zigbee2mqtt/" + device, {as_bytes(payload)}, arrival, subscriptions);
    driver->settle();
    return !stored().empty();
  }
  void restart() {
    settle();
    Config config;
    config.agent = "edge-1";
    open("zigbee2mqtt-2", config);
  }

  std::uint64_t subscriptions = 1;
  const std::string wet = R"({"water_leak":true})", dry = R"({"water_leak":false})";
};

TEST(RetainedStates, ASnapshotIsStoredOnceIfItHasChanged) {
  Subscriber s;
  EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.dry));
  EXPECT_TRUE(s.gets(Arrival::retained, "cellar", s.wet));
  s.restart();
  EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.wet));
  s.restart();
  EXPECT_TRUE(s.gets(Arrival::snapshot, "cellar", s.dry));
  s.restart();
  EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.dry));
  EXPECT_TRUE(s.gets(Arrival::retained, "cellar", s.dry)) << "a new message is always an event";
}

TEST(RetainedStates, AnOldSnapshotDoesNotReplaceANewerState) {
  for (const Arrival later : {Arrival::passing, Arrival::maybe_retained}) {
    Subscriber s;
    EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.dry));
    EXPECT_TRUE(s.gets(later, "cellar", s.wet));
    s.restart();
    EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.dry));
    EXPECT_FALSE(s.gets(Arrival::snapshot, "cellar", s.wet));
  }
}

TEST(RetainedStates, AnUnknownTopicIsNewsOnlyAfterAllSnapshotsOfTheSameSubscriptions) {
  Subscriber s;
  EXPECT_FALSE(s.gets(Arrival::snapshot, "a", s.dry));
  s.intake->snapshots_ended(s.subscriptions);
  s.restart();
  EXPECT_TRUE(s.gets(Arrival::snapshot, "b", s.dry));
  ++s.subscriptions;
  EXPECT_FALSE(s.gets(Arrival::snapshot, "c", s.dry));
}

TEST(RetainedStates, ASnapshotWithoutARuleIsNoDeadLetter) {
  Subscriber s;
  s.intake->snapshots_ended(s.subscriptions);
  s.intake->deliver_subscribed("z2m/cellar", {as_bytes(s.wet)}, Arrival::snapshot, s.subscriptions);
  s.driver->settle();
  EXPECT_EQ(s.stored(), std::vector<std::string>{});
  s.intake->deliver_subscribed("z2m/cellar", {as_bytes(s.wet)}, Arrival::retained, 0);
  s.driver->settle();
  EXPECT_EQ(s.stored().size(), 1u);
}

TEST(RetainedStates, OnlyRetainedEventsCostANote) {
  Subscriber s;
  s.gets(Arrival::passing, "plug", R"({"power":7})");  // A detector gets one note, for the death of its hub.
  s.gets(Arrival::retained, "lock/set", R"({"state":"UNLOCK"})");
  s.gets(Arrival::snapshot, "keypad/pin_code", "589472");
  EXPECT_EQ(s.log->store->read_all()->of_inputs.notes.size(), 0u);
}

TEST(RetainedStates, TheNotesInTheLogStaySmall) {
  Subscriber s;
  s.gets(Arrival::snapshot, "quiet", s.dry);
  for (int i = 0; i < 2500; ++i)
    s.intake->deliver_subscribed("zigbee2mqtt/plug", {as_bytes(fmt::format("{{\"power\":{}}}", i))}, Arrival::retained,
                                 0);
  s.driver->settle();
  s.stored();
  s.restart();
  EXPECT_LT(s.log->store->read_all()->of_inputs.notes.size(), 1000u);
  EXPECT_FALSE(s.gets(Arrival::snapshot, "plug", R"({"power":2499})"));
  EXPECT_TRUE(s.gets(Arrival::snapshot, "quiet", s.wet));
}

TEST(RetainedStates, BeyondTheLimitASnapshotWithoutANoteIsOld) {
  InputNotes notes;
  notes.apply(snapshots_complete(notes, 1));
  for (std::size_t i = 1; i < retained_topics_max; ++i) notes.apply(InputNotes::entry(std::to_string(i), "x"));
  const RetainedVerdict verdict = judge_arrival(notes, "t", as_bytes("1"), Arrival::snapshot, 1);
  EXPECT_TRUE(verdict.old);
  notes.apply(verdict.entry);
  EXPECT_TRUE(judge_arrival(notes, "u", as_bytes("1"), Arrival::snapshot, 1).old);
}

}  // namespace
}  // namespace edgelog::agent
