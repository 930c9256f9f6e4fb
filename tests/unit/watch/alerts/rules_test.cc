// Rules do what their authors meant, or say why they cannot.
#include <gmock/gmock.h>

#include "ops/devices/rule_changes.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

// It begins at 08:00 UTC, which is 21:00 in the only zone that it knows.
class MeantRules : public testing::Test, protected Watchtower {
 protected:
  using Texts = std::vector<std::string>;
  static constexpr std::int64_t minute = 60'000, hour = 60 * minute;

  MeantRules() {
    listeners = {{{.id = "mail", .people = true}}};
    sites["ams"].labels = std::make_shared<fleet::Labels>(fleet::Labels{{"zone", "East"}});
    restart_with_zones();
  }
  void restart_with_zones() {
    restart();
    alarms->sensing().use_zones([](const std::string& zone) -> MinuteOfDay {
      if (zone != "East") return {};
      return [](std::int64_t ms) { return static_cast<int>((ms / minute + 780) % 1440); };
    });
  }
  static DeviceRule above(const char* limit, std::int64_t for_ms = 0, const char* devices = "ams/freezer") {
    return {devices, "c", DeviceRule::Test::above, limit, {}, for_ms};
  }
  bool save(const DeviceRule& rule, Saving saving) {
    const auto changes = plan_rules(alarms->sensing().table().rules, {&rule, 1}, saving);
    if (changes)
      for (const auto& [key, value] : changes->records) write_device_record(key, value);
    turn();
    return static_cast<bool>(changes);
  }
  void say(const std::string& value, const std::string& key = "ams/freezer", std::int64_t after_ms = 1000) {
    now_ms += after_ms;
    publish(key, value);
    turn(0);
  }
  Texts open_titles() {
    Texts all;
    for (const Notice& alarm : alarm_journal->open_for({"any"})) all.push_back(alarm.subject);
    std::ranges::sort(all);
    return all;
  }
  Texts faults() {
    Texts all;
    for (const RuleFault& fault : alarms->sensing().rule_faults(sites)) all.push_back(fault.kind + ' ' + fault.site);
    return all;
  }
  std::int64_t told_as_new(const std::string& site) {
    return std::ranges::count_if(titles(),
                                 [&](const std::string& one) { return one.starts_with("Door forced at " + site); });
  }
};

TEST_F(MeantRules, AnAddedLimitLeavesTheStoredOneAndItsAlarm) {
  set(above("-15"));
  say(R"({"c":-10})");
  ASSERT_TRUE(save(above("-5", 30 * minute), Saving::add));
  ASSERT_TRUE(save(above("-15.0"), Saving::add));
  restart_with_zones();
  turn();
  EXPECT_EQ(open_titles(), Texts{"c above -15"});
  EXPECT_EQ(alarms->sensing().table().rules.all().size(), 2U);
  say(R"({"c":0})");
  pass(31 * minute);
  EXPECT_EQ(open_titles(), (Texts{"c above -15", "c above -5"}));
}

TEST_F(MeantRules, RepeatingALimitChangesItUnlessThereAreSeveral) {
  ASSERT_TRUE(save(above("-15"), Saving::add));
  ASSERT_TRUE(save(above("-12"), Saving::replace));
  ASSERT_TRUE(save(above("-10"), Saving::replace));
  say(R"({"c":0})");
  EXPECT_EQ(open_titles(), Texts{"c above -10"});
  ASSERT_TRUE(save(above("-5"), Saving::add));
  EXPECT_FALSE(save(above("-7"), Saving::replace));
  EXPECT_TRUE(save(above("-10"), Saving::replace));
  EXPECT_EQ(open_titles(), Texts{"c above -10"});
}

TEST_F(MeantRules, ADevicesLimitOverridesAllThoseOfAPattern) {
  for (const char* limit : {"-15", "-5"}) ASSERT_TRUE(save(above(limit, 0, "*/freezer"), Saving::add));
  ASSERT_TRUE(save(above("2"), Saving::add));
  say(R"({"c":1})");
  EXPECT_EQ(open_titles(), Texts{});
  say(R"({"c":1})", "rtm/freezer");
  EXPECT_EQ(open_titles().size(), 2U);
}

TEST_F(MeantRules, ANightRuleWithoutAZoneKeepsWorkingAndIsAFault) {
  DeviceRule rule{"*/door", DeviceRule::entry_field, DeviceRule::Test::entry, "07:00-09:00"};
  set(rule);
  for (const char* key : {"ams/door", "rtm/door"}) say(R"({"event":"opened"})", key);
  EXPECT_EQ(open_titles().size(), 1U);
  EXPECT_EQ(faults(), Texts{"rule_zone rtm"});
  rule.zone = "East";
  set(rule);
  EXPECT_EQ(faults(), Texts{});
  set({"rtm/*", DeviceRule::entry_field, DeviceRule::Test::entry, "07:00-09:00"});
  EXPECT_EQ(faults(), Texts{"rule_zone rtm"});
}

TEST_F(MeantRules, ACountedDoorThatIsForcedAtNightIsToldOnceAnHour) {
  const auto force_for = [this](int minutes) {
    for (int i = 0; i < minutes; ++i) {
      for (const char* key : {"ams/dock", "rtm/dock"}) say(R"({"event":"forced"})", key, minute / 2);
      if (i == 70) restart_with_zones();
    }
  };
  force_for(59);
  EXPECT_EQ(told_as_new("ams"), 1);
  force_for(2);  // until 22:01
  EXPECT_EQ(told_as_new("ams"), 2);
  force_for(90);
  EXPECT_EQ(told_as_new("ams"), 3);
  EXPECT_EQ(told_as_new("rtm"), 1) << "it has no zone";
}

TEST_F(MeantRules, ADeviceThatGoesOnWithoutAWatchedFieldIsAFaultUntilItReturns) {
  set(above("8"));
  for (int i = 0; i < 10; ++i) say(R"({"c":4})");
  restart_with_zones();
  for (int i = 0; i < 20; ++i) say(R"({"celsius":35})");
  restart_with_zones();
  EXPECT_EQ(faults(), Texts{"rule_field ams"});
  EXPECT_EQ(alarms->sensing().table().by_key.at("ams/freezer")[0].state_name(), "missing");
  say(R"({"c":4})");
  EXPECT_EQ(faults(), Texts{});
}

TEST_F(MeantRules, ADeviceThatSendsItsFieldsInTurnMayPauseOneButNotRenameIt) {
  set(above("8"));
  for (int i = 0; i < 12; ++i) {
    say(R"({"c":4})");
    for (int n = 0; n < 30 * i; ++n) say(R"({"power_w":40})", "ams/freezer", hour);
    ASSERT_EQ(faults(), Texts{}) << i;
    say(R"({"c":4})");
    restart_with_zones();
  }
  for (int i = 0; i < 20; ++i)
    for (const char* value : {R"({"celsius":4})", R"({"power_w":40})"}) say(value);
  EXPECT_EQ(faults(), Texts{"rule_field ams"});
}

TEST_F(MeantRules, TheEndOfAMuteIsToldAtOnce) {
  findings = {{std::string(muted_kind), "ams", "ada has muted it", unknown, "cause", "ams"}};
  turn();
  findings.clear();
  turn();
  EXPECT_THAT(titles(), testing::ElementsAre(testing::_, testing::StartsWith("Resolved")));
}

TEST_F(MeantRules, ALossThatIsAcknowledgedBeforeItIsSentEntersTheHistory) {
  findings = {{"lost_events", "ams", "overflow", now_ms, "overflow", "ams"}};
  pass(2 * minute);
  findings.clear();
  pass(3 * minute);
  EXPECT_EQ(titles(), Texts{});
  EXPECT_THAT(records,
              testing::Contains(testing::Pair(testing::StartsWith("past/"), testing::HasSubstr("lost_events"))));
}

}  // namespace
}  // namespace edgelog::ops::watch
