// Driver and intake around the real core: from delivered bytes to batches on the uplink and back to an empty
// log, with a log on disk and an uplink in memory.
#include "edge-agent/agent/driver.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <utility>

#include "common/base/prng.h"
#include "common/record/batch.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/adapters/log/log_apply.h"
#include "edge-agent/agent/intake.h"
#include "edge-agent/mapping/gap_record.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

TEST(Driver, AnEventGoesAllTheWay) {
  Bench b("plain-json");
  EXPECT_EQ(b.deliver("events/doors/front", R"({"open":true})"), Outcome::taken);
  EXPECT_EQ(b.deliver("events/doors/front", R"({"open":false})"), Outcome::taken);
  b.driver->when_durable(b.inlet, 2);
  EXPECT_EQ(b.inlet.durable_through, 0u);
  b.settle();
  EXPECT_EQ(b.inlet.durable_through, 2u);
  EXPECT_TRUE(b.uplink.sent.empty());
  b.driver->connected();
  EXPECT_EQ(b.uplink.sent.at(0).topic, uplink::heartbeat_topic("edge-1"));
  EXPECT_EQ(b.uplink.sent.at(1).topic, uplink::state_topic("edge-1"));
  b.list_topics({"doors"});
  b.settle();
  ASSERT_EQ(b.uplink.sent.size(), 3u);
  EXPECT_EQ(b.uplink.sent[2].topic, uplink::up_topic("edge-1", "doors"));
  EXPECT_EQ(b.uplink.sent[2].partition, uplink::partition_of("edge-1", 2).value());
  EXPECT_EQ(b.answer_all(), 1);
  b.settle();
  EXPECT_EQ(b.records, 2);
  EXPECT_TRUE(b.driver->core().all_acknowledged());
  const auto rows = b.log->store->read_all();
  EXPECT_TRUE(rows->batches.empty());
  EXPECT_TRUE(rows->events.empty());
}

TEST(Driver, AFullDiskHoldsAndGoesOn) {
  Bench b("plain-json");
  b.log->full = true;
  EXPECT_EQ(b.deliver("events/doors/front", R"({"open":true})"), Outcome::taken);
  b.driver->when_durable(b.inlet, 1);
  b.settle();
  EXPECT_TRUE(b.driver->disk_full());
  EXPECT_EQ(b.inlet.durable_through, 0u);
  EXPECT_EQ(b.deliver("events/doors/front", R"({"open":false})"), Outcome::taken);
  b.log->full = false;
  b.settle(seconds(5));
  EXPECT_FALSE(b.driver->disk_full());
  EXPECT_EQ(b.inlet.durable_through, 1u);
  EXPECT_EQ(b.log->store->read_all()->events.size() + b.log->store->read_all()->batches.size() * 2, 2u);
}

// Random text: what lies on disk is about as large as what was taken.
std::string noise(Prng& random, std::size_t bytes) {
  std::string text;
  while (text.size() < bytes) text += static_cast<char>('!' + random.below(90));
  std::replace(text.begin(), text.end(), '"', '\'');
  std::replace(text.begin(), text.end(), '\\', '/');
  return text;
}

// The file of a database never shrinks: it is no measure of what is in it.
TEST(Driver, ALogThatReachedItsBoundKeepsWhatFits) {
  Config config;
  config.log_bytes_max = 16 << 20;
  Bench b("plain-json", config);
  Prng random(1);
  const auto tend = [&] {
    b.driver->tend();
    b.settle(seconds(1));
  };
  for (int i = 0; i < 3'000; ++i) {
    b.deliver("events/doors/front", R"({"x":")" + noise(random, 8'000) + "\"}");
    if (i % 16 == 0) tend();
  }
  for (int i = 0; i < 5; ++i) tend();
  const std::uint64_t dropped = b.driver->core().counts().events_dropped;
  EXPECT_GT(dropped, 100u);
  for (int i = 0; i < 60; ++i) tend();
  EXPECT_EQ(b.driver->core().counts().events_dropped, dropped) << "nothing came, and nothing had to go";
  EXPECT_LT(dropped, 2'000u) << "16 MiB, of which the WAL takes 5, hold more than 1,000 events of 8 KiB";
  EXPECT_LE(b.log->store->bytes(), config.log_bytes_max);
}

TEST(Driver, AStreamThatBlocksWaitsBeforeTheLogIsFullAndDropsNothing) {
  Config config;
  config.log_bytes_max = 16 << 20;
  config.defaults.when_full = WhenFull::block;
  Bench b("plain-json", config);
  Prng random(1);
  int blocked = 0;
  for (int i = 0; i < 3'000; ++i) {
    if (b.deliver("events/doors/front", R"({"x":")" + noise(random, 8'000) + "\"}") == Outcome::blocked) ++blocked;
    if (i % 16 != 0) continue;
    b.driver->tend();
    b.settle(seconds(1));
  }
  EXPECT_GT(blocked, 100);
  EXPECT_GT(b.driver->core().counts().events_taken, 1'000u);
  EXPECT_EQ(b.driver->core().counts().events_dropped, 0u);
  EXPECT_GT(b.inlet.resumed, 0);
}

TEST(Driver, ARingIsConfirmedOnceItIsDurable) {
  Bench b("edgelog-devices");
  const auto event = [](int n) {
    return R"({"boot":7,"n":)" + std::to_string(n) + R"(,"t":1700000000000,"kind":"door","event":"opened"})";
  };
  EXPECT_EQ(b.deliver("site/d1/event", event(1)), Outcome::taken);
  EXPECT_EQ(b.deliver("site/d1/event", event(3)), Outcome::out_of_order);
  EXPECT_EQ(b.deliver("site/d1/event", event(2)), Outcome::taken);
  EXPECT_EQ(b.deliver("site/d1/event", event(2)), Outcome::repeat);
  // A ring that is out of order is told at once where to go on: nothing is durable yet.
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":7,"through":0})");
  b.settle();
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":7,"through":2})");
  EXPECT_EQ(b.intake->confirm_topic("d1"), "site/d1/event/confirm");
}

// An event near the limit of messages may be above the limit of events: it is not lost, and its source goes on.
TEST(Driver, WhatTheCoreRefusesBecomesADeadLetterUnderItsNumber) {
  Config config;
  config.event_bytes_max = 40 << 10;
  Bench b("plain-json", config);
  const auto event = [](int n, std::size_t bytes) {
    return R"({"boot":1,"n":)" + std::to_string(n) + R"(,"x":")" + std::string(bytes, 'x') + "\"}";
  };
  EXPECT_EQ(b.deliver("events/doors/front", event(1, 10)), Outcome::taken);
  EXPECT_EQ(b.deliver("events/doors/front", event(2, 50 << 10)), Outcome::taken);
  EXPECT_EQ(b.deliver("events/doors/front", event(3, 10)), Outcome::taken);
  b.settle();
  EXPECT_EQ(b.intake->counts().refused.value(), 1u);
  EXPECT_EQ(b.driver->core().counts().events_taken, 3u);
  EXPECT_EQ(b.driver->core().counts().gaps, 0u);
}

// Its gap and its number are part of the transaction behind the one that is under way.
TEST(Driver, ALineThatWasDroppedIsToldOfOnceItsGapIsDurable) {
  Config config;
  config.agent = "edge-1";
  config.defaults.bytes_max = 500;
  config.defaults.when_full = WhenFull::drop_newest;
  Bench b("plain-json", config);
  const auto event = [](int n) {
    return R"({"boot":1,"n":)" + std::to_string(n) + R"(,"x":")" + std::string(300, 'x') + "\"}";
  };
  EXPECT_EQ(b.deliver("events/doors/front", event(1)), Outcome::taken);
  b.advance(seconds(1));
  b.driver->wake();
  ASSERT_EQ(b.log->jobs.size(), 1u);
  EXPECT_EQ(b.deliver("events/doors/front", event(2)), Outcome::dropped);
  b.driver->when_durable(b.inlet, 2);
  b.log->run_one();
  EXPECT_EQ(b.inlet.durable_through, 0u) << "a crash now forgets the gap";
  b.settle();
  EXPECT_EQ(b.inlet.durable_through, 2u);
  const auto rows = b.log->store->read_all();
  ASSERT_EQ(rows->sources.size(), 1u);
  EXPECT_EQ(rows->sources[0].last, 2);
}

TEST(Driver, ABatchThatIsReadAfterAReconnectIsPublishedOnce) {
  Config config;
  config.agent = "edge-1";
  Bench b("plain-json", config);
  b.deliver("events/doors/front", R"({"open":true})");
  b.settle();
  b.driver->connected();
  b.list_topics({"doors"});
  b.settle();
  b.open("plain-json", config, true, 43);  // its bytes are on disk only
  b.uplink.sent.clear();
  b.driver->connected();
  b.list_topics({"doors"});
  const std::size_t reads = b.log->jobs.size();
  ASSERT_GT(reads, 0u);
  b.driver->disconnected();
  b.driver->connected();
  b.list_topics({"doors"});
  ASSERT_GT(b.log->jobs.size(), reads) << "it is read once more, for the session that there is now";
  const auto published = [&] {
    return std::count_if(b.uplink.sent.begin(), b.uplink.sent.end(),
                         [](const Sent& sent) { return sent.topic == uplink::up_topic("edge-1", "doors"); });
  };
  ASSERT_EQ(published(), 0);
  while (b.log->run_one()) {
  }
  EXPECT_EQ(published(), 1);
}

TEST(Driver, WhatIsNoEventBecomesADeadLetter) {
  Bench b("edgelog-devices");
  const std::pair<const char*, std::string> bad[] = {
      {"site/d1/event", "{\"kind\":"},
      {"site/d1/event", "\xff\xfe"},
      {"site/d1/event", std::string(65 << 10, ' ')},
      {"nowhere", "{}"},
      {"site/d1/event", R"({"kind":"thermostat","temperature":"warm"})"},
      {"site/d1/event", R"({"kind":"toaster"})"},
  };
  for (const auto& [topic, payload] : bad) EXPECT_EQ(b.deliver(topic, payload), Outcome::taken);
  // Under its own number: the device goes on behind it.
  EXPECT_EQ(b.deliver("site/d1/event", R"({"boot":1,"n":1,"kind":"thermostat","temperature":null,"setpoint":[]})"),
            Outcome::taken);
  EXPECT_EQ(b.deliver("site/d1/event", R"({"boot":1,"n":2,"kind":"door"})"), Outcome::taken);
  EXPECT_EQ(b.deliver("site/d1/event", R"({"kind":"door"})", true), Outcome::repeat);  // retained
  b.settle();
  EXPECT_EQ(b.intake->counts().refused.value(), 7u);
  EXPECT_EQ(b.intake->counts().snapshots.value(), 1u);
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":1,"through":2})");
  std::vector<std::string> reasons;
  for (const agent::Run& run : b.log->seen) {
    RunReader reader(run.events, run.base_time);
    for (EventView event; reader.next(event);)
      if (const auto at = event.value.find("\"reason\":\""); at != std::string_view::npos)
        reasons.emplace_back(event.value.substr(at + 10, event.value.find('"', at + 10) - at - 10));
  }
  EXPECT_EQ(reasons, (std::vector<std::string>{"not valid JSON", "empty", "too large", "no rule for this topic",
                                               "wrong type", "no rule for this payload", "wrong type"}));
}

// It is told where it stands, or it sends its oldest messages for ever.
TEST(Driver, ARingOfWhichNothingWasTakenYetIsConfirmed) {
  Bench b("edgelog-devices");
  EXPECT_EQ(b.deliver("site/d1/event", R"({"boot":1,"n":1,"kind":"toaster"})"), Outcome::taken);
  b.settle();
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":1,"through":1})");
  EXPECT_EQ(b.intake->confirm_topic("d1"), "site/d1/event/confirm");
  EXPECT_EQ(b.deliver("site/d2/event", R"({"boot":7,"confirmed":2,"lost":9})"), Outcome::taken);
  b.settle();
  EXPECT_EQ(b.inlet.confirmed, R"(d2 {"boot":7,"through":9})");
  EXPECT_EQ(b.intake->confirm_topic("d2"), "site/d2/event/confirm");
}

TEST(Driver, ARingGoesOnBehindWhatNoDeadLetterIsMadeOf) {
  Config config;
  config.agent = "edge-1";
  Bench b("edgelog-devices", config);
  b.open("edgelog-devices", config, false, 43);
  EXPECT_EQ(b.deliver("site/d1/event", R"({"boot":1,"n":1,"kind":"toaster"})"), Outcome::taken);
  b.settle();
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":1,"through":1})");
  config.event_bytes_max = 100;  // a dead letter is larger
  b.open("edgelog-devices", config, true, 44);
  EXPECT_EQ(b.deliver("site/d1/event", R"({"boot":1,"n":2,"kind":"toaster"})"), Outcome::taken);
  b.settle();
  EXPECT_EQ(b.inlet.confirmed, R"(d1 {"boot":1,"through":2})");
  EXPECT_EQ(b.driver->core().counts().events_taken, 0u);
}

TEST(DeadLetter, ADetailIsCutBetweenTwoCharacters) {
  std::string detail = "x";
  for (int i = 0; i < 50'000; ++i) detail += "\xc3\xa4";
  const std::string value = dead_letter_value({"edge-1", "site", "t", "no valid stream", detail, {}});
  EXPECT_TRUE(is_utf8(value));
  EXPECT_LT(value.size(), 400u);
  EXPECT_NE(value.find("\"detail\":\"x\xc3\xa4"), std::string::npos);
}

TEST(Intake, AMappingThatFitsNothingIsSaidAfterAMinuteWithTheTopicsSeen) {
  Bench b("zigbee2mqtt");
  b.intake->seen("z2m/kitchen");
  b.intake->seen("z2m/kitchen");
  b.deliver("z2m/" + std::string(200, 'x'), "{}");
  EXPECT_EQ(b.intake->trouble(), "") << "devices may be slow";
  EXPECT_FALSE(b.intake->wants_topics());
  b.advance(seconds(61));
  EXPECT_TRUE(b.intake->wants_topics());
  EXPECT_EQ(b.intake->trouble(),
            "no message fits the mapping zigbee2mqtt, which reads zigbee2mqtt/#; topics seen: z2m/kitchen, z2m/" +
                std::string(124, 'x') + ". Name the mapping of these devices, or write one");
  for (int i = 0; i < 100; ++i) b.intake->seen("topic/" + std::to_string(i));
  EXPECT_NE(b.intake->trouble().find("topic/7 and others. "), std::string::npos) << b.intake->trouble();
  EXPECT_FALSE(b.intake->wants_topics()) << "ten are enough";
  b.deliver("zigbee2mqtt/bridge/state", "online");
  EXPECT_EQ(b.intake->trouble(), "");
}

TEST(Intake, StatesThatABridgeRepeatsAtItsStartAreNoEvents) {
  Bench b("zigbee2mqtt");
  EXPECT_EQ(b.deliver("zigbee2mqtt/door", R"({"contact":true})"), Outcome::taken);
  EXPECT_EQ(b.deliver("zigbee2mqtt/bridge/state", R"({"state":"online"})"), Outcome::repeat);
  EXPECT_EQ(b.deliver("zigbee2mqtt/door", R"({"contact":true})"), Outcome::repeat);
  EXPECT_EQ(b.deliver("zigbee2mqtt/door", R"({"contact":false})"), Outcome::taken);
  EXPECT_EQ(b.intake->counts().snapshots.value(), 1u);
}

TEST(Intake, WantsSingleValuesAndTheStartOfABridge) {
  Bench esphome("esphome"), zigbee("zigbee2mqtt");
  EXPECT_TRUE(esphome.intake->wants("t/climate/room/mode/state"));
  EXPECT_FALSE(esphome.intake->wants("homeassistant/climate/t/room/config"));
  EXPECT_TRUE(zigbee.intake->wants("zigbee2mqtt/bridge/state"));
  EXPECT_FALSE(zigbee.intake->wants("zigbee2mqtt/bridge/logging"));
}

// The file has deliveries, and what each mapping that ships makes of them.
void check_golden_file(const char* path) {
  std::ifstream file(path);
  ASSERT_TRUE(file);
  std::string line, mapping, topic, payload, expected, whole;
  int records = 0;
  const auto check = [&] {
    if (mapping.empty()) return;
    Bench b(mapping);
    b.deliver(topic, payload);
    b.settle();
    std::string made;
    const auto rows = b.log->store->read_all();
    for (const agent::Run& run : b.log->seen) {
      RunReader reader(run.events, run.base_time);
      for (EventView event; reader.next(event);) {
        std::string stream;
        for (const auto& row : rows->streams)
          if (row.id == run.stream) stream = row.topic;
        made += "stream " + stream + "\nkey " + std::string(event.key) + "\nvalue " + std::string(event.value) + "\n";
        for (const auto& h : event.headers) made += "header " + std::string(h.name) + " " + std::string(h.value) + "\n";
      }
    }
    EXPECT_EQ(made, expected) << mapping << " " << topic << " " << payload;
    ++records;
  };
  while (std::getline(file, line)) {
    if (line.starts_with("mapping ")) {
      check();
      mapping = line.substr(8);
      expected.clear();
    } else if (line.starts_with("topic ")) {
      topic = line.substr(6);
    } else if (line.starts_with("payload_hex ")) {
      payload = text::from_hex(line.substr(12)).value_or("");
    } else if (line.starts_with("payload")) {
      payload = line.substr(std::min<std::size_t>(8, line.size()));
    } else if (!line.empty() && line[0] != '#') {
      expected += line + "\n";
    }
  }
  check();
  EXPECT_GE(records, 7);
}

TEST(Golden, MappingsThatShip) { check_golden_file("tests/golden/edge-agent/mappings.txt"); }
TEST(Golden, MappingsFollowTheEventModel) { check_golden_file("tests/golden/edge-agent/event_model.txt"); }

}  // namespace
}  // namespace edgelog::agent
