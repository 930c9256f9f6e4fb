// Door terminals resend, replay, skip and restart their numbers. Each entry must be stored once, and each loss named.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "edge-agent/mapping/mapping_options.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// `more` goes inside the event, and ends with a comma.
std::string hikvision_entry(int serial, const std::string& more = "", int second = 0) {
  return fmt::format(R"({{"dateTime":"2023-11-14T22:00:{:02}Z","eventType":"AccessControllerEvent",)"
                     R"("AccessControllerEvent":{{{}"majorEventType":5,"subEventType":75,"employeeNoString":"7",)"
                     R"("serialNo":{}}}}})",
                     second, more, serial);
}

std::string dahua_entry(int block) {
  return fmt::format(R"({{"Code":"AccessControl","Data":{{"BlockId":{},"Method":15,"Status":1,"UTC":1699999000}}}})",
                     block);
}

struct Terminal : Bench {
  explicit Terminal(const std::string& make = "hikvision") : Bench(make), topic(make + "/lobby") {}

  void post(const std::string& payload) { deliver(topic, payload); }
  void enter(std::initializer_list<int> serials, int second = 0) {
    for (const int serial : serials) post(hikvision_entry(serial, "", second));
  }
  void restart() {
    settle();
    Config config;
    config.agent = "edge-1";
    open(topic.substr(0, topic.find('/')), config);
  }
  std::vector<std::string> gaps() {
    settle(milliseconds(0));
    driver->hurry();
    while (log->run_one()) continue;
    std::vector<std::string> ranges;
    const auto rows = log->store->read_all();
    for (const auto& row : rows->gaps)
      ranges.push_back(fmt::format("{}{}-{}", row.gap.reason == "arrived_late" ? "late " : "", row.gap.source_first,
                                   row.gap.source_last));
    return ranges;
  }

  std::string topic;
};

TEST(Terminals, ACopyThatDiffersOnlyInHowItWasSentIsARepeat) {
  Terminal terminal;
  terminal.post(hikvision_entry(5, R"("currentEvent":true,)"));
  terminal.post(hikvision_entry(5, R"("currentEvent":false,"picturesNumber":1,)"));
  EXPECT_EQ(terminal.intake->tally().repeated, 1u);
  EXPECT_THAT(terminal.stored(), SizeIs(1));
}

TEST(Terminals, ABusyInputPushesOutNeitherEntriesNorIdempotencyKeys) {
  Terminal terminal;
  Config config;
  config.agent = "edge-1";
  config.receipts_max = 100;
  terminal.open("hikvision", config);
  const Payload request[] = {{as_bytes(R"({"eventType":"IO"})")}};
  EXPECT_TRUE(terminal.intake->deliver_request(terminal.topic, request, Receipt{1, 7}));
  for (int serial = 1; serial <= 100; ++serial) terminal.enter({serial});
  {
    Inlet1 inlet;
    terminal.driver->add_input("meters", inlet);
    Intake meters({"meters", "site-a", "edge-1"}, std::move(*find_mapping("modbus")), *terminal.driver,
                  [&](Bytes text, JsonObject& out) { return terminal.parser.parse(text, out); });
    for (int watts = 0; watts < 300; ++watts) {
      const auto reading = fmt::format(R"({{"name":"m","timestamp":1699999000,"fields":{{"power_w":{}}}}})", watts);
      EXPECT_EQ(meters.deliver("modbus", as_bytes(reading), false), agent::Outcome::taken);
      terminal.driver->settle();
      if (watts % 10 == 0) terminal.settle();
    }
    EXPECT_THAT(terminal.stored(), SizeIs(401));
    EXPECT_LE(terminal.log->store->read_all()->identities.at("meters").receipts.size(), 110u);
    terminal.open("hikvision", config);
  }
  for (int serial = 1; serial <= 100; ++serial) terminal.enter({serial});
  EXPECT_THAT(terminal.stored(), IsEmpty());
  EXPECT_TRUE(terminal.driver->core().find_receipt(1));
}

TEST(Terminals, ADecisionIsNoRepeatOfTheRequestThatLedToIt) {
  Terminal terminal("axis");
  terminal.topic = "axis/B8A4/event/door";
  for (const char* kind : {"Request/Identifier", "Denied/CredentialNotFound", "Denied/CredentialNotFound/Card"})
    terminal.post(fmt::format(R"({{"topic":"onvif:AccessControl/{}","timestamp":1699999000000,"message":)"
                              R"({{"source":{{"AccessPointToken":"a"}},"data":{{"IdentifierType":"pt:Card"}}}}}})",
                              kind));
  EXPECT_THAT(terminal.stored(), ::testing::UnorderedElementsAre(HasSubstr("Request/Identifier"), HasSubstr("denied")));
}

TEST(Terminals, AnEventWithoutNumberOrPersonIsStoredOnce) {
  Terminal hikvision, dahua("dahua");
  for (int copy = 0; copy < 2; ++copy) {
    hikvision.post(R"({"dateTime":"2023-11-14T22:00:00Z","eventType":"AccessControllerEvent",)"
                   R"("AccessControllerEvent":{"majorEventType":5,"subEventType":23,"doorNo":1}})");
    dahua.post(R"({"Code":"BreakIn","Action":"Start","Data":{"UTC":1699999000}})");
  }
  EXPECT_THAT(hikvision.stored(), ElementsAre(HasSubstr("exit_button")));
  EXPECT_THAT(dahua.stored(), ElementsAre(HasSubstr("forced")));
}

TEST(Terminals, EventsOfOneSecondThatSayDifferentThingsAreNoRepeats) {
  Terminal hikvision, dahua("dahua");
  for (const char* status : {"checkIn", "checkOut"})
    hikvision.post(hikvision_entry(0, fmt::format(R"("attendanceStatus":"{}",)", status)));
  for (const int code : {16, 32})
    dahua.post(
        fmt::format(R"({{"Code":"AccessControl","Data":{{"BlockId":0,"ErrorCode":{},"UTC":1699999000}}}})", code));
  EXPECT_THAT(hikvision.stored(), SizeIs(2));
  EXPECT_THAT(dahua.stored(), SizeIs(2));
}

TEST(Terminals, ANameThatMentionsPasswordsIsNoSecret) {
  Terminal terminal;
  terminal.topic = "hikvision/Password office";
  terminal.enter({1});
  EXPECT_THAT(terminal.stored(), SizeIs(1));
}

TEST(Terminals, ALongReplayAfterARestartOfTheAgentAddsNothing) {
  Terminal terminal;
  for (int serial = 1; serial <= 200; ++serial) terminal.enter({serial});
  EXPECT_THAT(terminal.stored(), SizeIs(200));
  terminal.restart();
  for (int serial = 1; serial <= 201; ++serial) terminal.enter({serial});
  EXPECT_THAT(terminal.gaps(), IsEmpty());
  EXPECT_THAT(terminal.stored(), ElementsAre(HasSubstr(R"("serialNo":201)")));
}

TEST(Terminals, NumbersThatStartAgainLoseNothingAndMakeNoGap) {
  Terminal terminal;
  terminal.enter({1, 2, 3});
  terminal.enter({1, 2, 3, 4}, 30);
  EXPECT_THAT(terminal.gaps(), IsEmpty());
  EXPECT_THAT(terminal.stored(), SizeIs(7));
}

TEST(Terminals, SkippedNumbersAreAGapUnlessTheTerminalNamesTheOneBefore) {
  Terminal terminal;
  terminal.enter({10});
  terminal.post(hikvision_entry(14, R"("frontSerialNo":10,)"));
  EXPECT_THAT(terminal.gaps(), IsEmpty());
  terminal.post(hikvision_entry(20, R"("frontSerialNo":16,)"));
  terminal.enter({23});
  EXPECT_THAT(terminal.gaps(), ElementsAre("15-16", "21-22"));
}

TEST(Terminals, StoredEventsBetweenLiveOnesMakeNoFurtherGaps) {
  Terminal terminal;
  terminal.enter({100, 300});
  for (int serial = 101; serial < 200; ++serial) terminal.enter({serial});
  terminal.enter({301, 200, 302});
  EXPECT_THAT(terminal.gaps(), ElementsAre("101-299", "late 101-200"));

  Terminal first_contact;
  first_contact.enter({300, 101, 102, 301, 103, 302});
  EXPECT_THAT(first_contact.gaps(), IsEmpty());
}

TEST(Terminals, StoredEventsFillTheirHoleAcrossRestartsOfTheAgent) {
  Terminal terminal;
  terminal.enter({100, 300});
  for (const int first : {101, 201}) {
    terminal.restart();
    for (int serial = first; serial < first + 99; ++serial) terminal.enter({serial});
  }
  terminal.enter({301});
  EXPECT_THAT(terminal.gaps(), ElementsAre("101-299", "late 101-199", "late 201-299"));
}

TEST(Terminals, ANewCountFillsNoHoleOfTheOldOneAfterARestart) {
  Terminal terminal;
  terminal.enter({1, 4});
  terminal.enter({1}, 30);
  terminal.restart();
  terminal.enter({2, 3}, 30);
  EXPECT_THAT(terminal.gaps(), ElementsAre("2-3"));
}

TEST(Terminals, ANewCountFillsNoHoleOfTheOldOne) {
  Terminal terminal;
  terminal.enter({1, 4});
  terminal.enter({1, 2, 3}, 30);
  EXPECT_THAT(terminal.gaps(), ElementsAre("2-3"));
}

TEST(Terminals, AnOddNumberDoesNotCostTheEntry) {
  Terminal terminal;
  terminal.enter({-1, -1});
  EXPECT_THAT(terminal.stored(), ElementsAre(HasSubstr("granted")));
}

TEST(Terminals, EachElementOfAListHasItsOwnNumber) {
  Terminal terminal("dahua");
  terminal.post(dahua_entry(1));
  terminal.post(fmt::format(R"({{"Events":[{},{},{}]}})", dahua_entry(1), dahua_entry(2), dahua_entry(5)));
  EXPECT_EQ(terminal.intake->tally(), (Tally{.stored = 2, .repeated = 1}));
  EXPECT_THAT(terminal.gaps(), ElementsAre("3-4"));
}

TEST(Terminals, ADoorThatOpensTwiceInOneSecondEndsOpen) {
  Terminal terminal("dahua");
  for (const char* status : {"Open", "Open", "Close", "Open"})
    terminal.post(fmt::format(R"({{"Code":"DoorStatus","Data":{{"Status":"{}","UTC":1699999000}}}})", status));
  EXPECT_THAT(terminal.stored(), ElementsAre(HasSubstr("opened"), HasSubstr("closed"), HasSubstr("opened")));
}

TEST(Terminals, EventsOfCamerasHaveNoIdentity) {
  Terminal terminal;
  for (int i = 0; i < 2; ++i) terminal.post(R"({"dateTime":"2023-11-14T22:00:00Z","eventType":"VMD"})");
  EXPECT_THAT(terminal.stored(), SizeIs(2));
}

TEST(Terminals, AMeteredLinkCarriesOneHeartbeatAnHourAndEveryChange) {
  Terminal terminal;
  const auto say = [&](const char* state) {
    terminal.post(fmt::format(R"({{"eventType":"videoloss","eventState":"{}"}})", state));
    return terminal.stored().size();
  };
  EXPECT_EQ(say("inactive") + say("inactive"), 2u);
  IntakeOptions metered = terminal.intake->options();
  metered.heartbeat_interval = seconds(3600);
  terminal.intake =
      std::make_unique<Intake>(metered, terminal.intake->mapping(), *terminal.driver,
                               [&](Bytes text, JsonObject& out) { return terminal.parser.parse(text, out); });
  EXPECT_THAT((std::vector{say("inactive"), say("inactive"), say("active"), say("inactive"), say("inactive")}),
              ElementsAre(1u, 0u, 1u, 1u, 0u));
  terminal.advance(seconds(3600));
  EXPECT_EQ(say("inactive"), 1u);
}

Mapping with_options(const std::string& name, const MappingOptions& options) {
  Mapping mapping = std::move(*find_mapping(name));
  EXPECT_TRUE(apply_options(options, mapping));
  return mapping;
}

TEST(MappingOptions, ABaseTopicReplacesTheUsualOneOrGoesInFront) {
  const Mapping zigbee = with_options("zigbee2mqtt-2", {"home/z2m/", "", false});
  EXPECT_THAT(zigbee.filters(), ElementsAre("home/z2m/#"));
  EXPECT_EQ(zigbee.republished.topic, "home/z2m/bridge/state");
  Captures captures;
  EXPECT_TRUE(zigbee.match("home/z2m/lock/set", captures)->ignore);
  EXPECT_THAT(with_options("shelly-2", {"home", "", false}).filters(), ::testing::Contains("home/+/events/rpc"));
  EXPECT_NE(with_options("json", {"plant", "", false}).match("line", captures), nullptr);
}

TEST(MappingOptions, MistakesAreNamed) {
  Mapping mapping = std::move(*find_mapping("json"));
  for (const char* base : {"a/+/b", "{a}", "a//b", "/"})
    EXPECT_THAT(apply_options({base, "", false}, mapping).error().what, ::testing::StartsWith("base_topic: "));
  EXPECT_THAT(apply_options({"", "klingon", false}, mapping).error().what, ::testing::StartsWith("charset: "));
}

}  // namespace
}  // namespace edgelog::agent
