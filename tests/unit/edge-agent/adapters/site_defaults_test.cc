// What a site does without any setting: it keeps no secret, guesses no encoding, and locks out no alarm.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

using ::testing::ElementsAre, ::testing::HasSubstr;

const std::string keypad_rule = "[[topic]]\npattern = 'd/{device}'\n",
                  keypad_event = "[[topic.event]]\nstream = 'doors'\n";

TEST(DefaultSecrets, OnlyTheMemberGoesAndNoMessageBecauseOfItsTopic) {
  Bench b("json");
  b.deliver("events/doors/pin_code", R"({"event":"duress","pin_code":"774411","wifi":{"Password":"x"},"pin":4})");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/pin_code {"event":"duress","wifi":{},"pin":4})"));
}

TEST(DefaultSecrets, AMappingGetsTheOneThatItAsksFor) {
  Bench b(keypad_rule + keypad_event + "rest = true\nvalue.code = { field = 'user_code' }\n");
  b.deliver("d/a", R"({"user_code":7,"pin_code":"774411","open":true})");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/a {"code":7,"open":true})"));
}

TEST(DefaultSecrets, OneThatOnlySelectsARuleIsNotStored) {
  Bench b(keypad_rule + keypad_event + "has = ['pin_code', 'by.passcode']\n");
  b.deliver("d/a", R"({"pin_code":"774411","by":{"passcode":1,"id":2},"open":true})");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/a {"by":{"id":2},"open":true})"));
}

TEST(DefaultSecrets, ALetterOfValidJsonStaysValidAndAnyOtherEndsAtTheSecret) {
  Bench b("json");
  b.deliver("nowhere", R"({"a":1,"password":"774411","b":"my password"})");
  b.deliver("nowhere", R"({"a":1,"password":"774411")");
  EXPECT_THAT(b.stored(), ElementsAre(HasSubstr(R"("bytes":25,"payload":"{\"a\":1,\"b\":\"my password\"}"})"),
                                      HasSubstr(R"("bytes":26,"payload":"{\"a\":1,\""})")));
}

TEST(DefaultSecrets, ALetterOfColumnsWithASecretHasNoPayload) {
  Bench b(keypad_rule + "columns = ['door', 'pin_code']\n" + keypad_event + "has = ['absent']\n");
  b.deliver("d/a", "front,774411");
  EXPECT_THAT(b.stored(), ElementsAre(HasSubstr(R"("bytes":12,"payload":""})")));
}

TEST(Charsets, AMessageThatDoesNotFitIsStoredAndTheSiteAdvisesTheSetting) {
  Bench b("json");
  b.deliver("events/alarms/a", R"({"smoke":false,"room":"Küche"})");
  EXPECT_EQ(b.intake->translator().charset_advice(), "");
  b.deliver("events/alarms/b", "{\"smoke\":true,\"room\":\"B\xfcro\"}");
  EXPECT_EQ(b.stored().back(), "site-a/b {\"smoke\":true,\"room\":\"B\uFFFDro\"}");
  EXPECT_THAT(b.intake->translator().charset_advice(), ::testing::ContainsRegex("events/alarms/b .* `charset`"));
}

TEST(Charsets, TheSettingCountsAlsoWhereTheBytesAreValidUtf8) {
  Bench b("charset = 'gb18030'\n" + keypad_rule + keypad_event);
  b.deliver("d/a", "{\"name\":\"\xd6\xa3\xce\xb0\"}");
  b.deliver("nowhere", "{\"name\":\"\xd6\xa3\xce\xb0\"}");
  EXPECT_THAT(b.stored(), ElementsAre(R"(site-a/a {"name":"郑伟"})", HasSubstr("郑伟")));
}

class StrayStreams : public ::testing::Test {
 protected:
  StrayStreams() {
    for (int serial = 0; serial < 20; ++serial) {
      topics.push_back("SN" + std::to_string(serial));
      b.deliver("events/" + topics.back() + "/state", R"({"on":true})");
    }
    b.settle();
  }
  static Config small() {
    Config config;
    config.agent = "edge-1";
    config.streams_max = 16;
    config.defaults.keep_delivered = usual_keep_delivered;
    return config;
  }
  // The gateways answer for so long.
  void stay_connected(int hours) {
    for (int i = 0; i < 4 * hours; ++i) {
      b.list_topics(topics, 1 << 20, Offset{b.next_offset});
      b.settle();
      b.answer_all();
      b.driver->tend();
      b.settle(seconds(900));
    }
  }
  bool takes_new_stream() {
    b.deliver("events/climate/hall", R"({"temperature_c":21})");
    return b.intake->tally().stored == 1;
  }
  std::int64_t events_in(std::string_view topic) const {
    for (const StreamStatus& stream : b.driver->core().status())
      if (stream.state.topic == topic) return stream.state.newest.value();
    return 0;
  }

  Bench b{"json", small()};
  std::vector<std::string> topics;
};

TEST_F(StrayStreams, LockOutNoAlarmAndNoDoor) {
  EXPECT_FALSE(takes_new_stream());
  b.deliver("events/alarms/kitchen", R"({"smoke":true})");
  for (const char* state : {R"({"smoke":true})", R"({"smoke":false})"}) b.deliver("events/fire/attic", state);
  b.deliver("events/entries/front", R"({"event":"badge"})");
  EXPECT_EQ(events_in("alarms"), 3);
  EXPECT_EQ(events_in("doors"), 1);
  EXPECT_THAT(b.driver->streams_note(), HasSubstr("limit of 16 streams"));
}

TEST_F(StrayStreams, KeepTheirPlacesWhileTheyHaveEvents) {
  topics = {"edgelog.dead-letters"};
  b.driver->connected();
  stay_connected(80);
  EXPECT_FALSE(takes_new_stream());
}

TEST_F(StrayStreams, GiveTheirPlacesBackOnceTheirCopiesHaveExpired) {
  b.driver->connected();
  stay_connected(70);
  EXPECT_FALSE(takes_new_stream());
  stay_connected(10);
  EXPECT_TRUE(takes_new_stream());
  EXPECT_EQ(events_in("SN0"), 0);
  b.deliver("events/SN0/state", R"({"on":false})");
  b.settle();
  b.open("json", small(), true, 43);
  EXPECT_EQ(events_in("climate"), 1);
  EXPECT_EQ(events_in("SN0"), 1);
  EXPECT_EQ(events_in("SN1"), 0);
}

}  // namespace
}  // namespace edgelog::agent
