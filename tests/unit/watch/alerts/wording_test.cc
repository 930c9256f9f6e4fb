// Whole messages, as a caretaker reads them.
#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class Wording : public testing::Test, protected Watchtower {
 protected:
  Wording() {
    listeners = {{{.id = "mail", .reminders = true, .people = true}}, {{"hook"}}};
    restart();
    label({{"name", "Sports hall"}, {"address", "Dam 1"}, {"region", "north"}});
    const std::string row = name_row("ams", {"Detector", "Kitchen"}, "ada");
    alarms->read_name({.record = {.key = as_bytes("/name/ams/0x15"), .value = as_bytes(row)}});
  }
  void label(const fleet::Labels& labels) { sites["ams"].labels = std::make_shared<fleet::Labels>(labels); }
  void say(const std::string& key, const std::string& value) {
    publish(key, value);
    turn();
  }
  void smoke() { say("ams/0x15", R"({"smoke":true,"tamper":false,"battery_percent":80})"); }
};

TEST_F(Wording, AnAlarmBeginsWithWhatWhereWhatToDoAndTheLink) {
  smoke();
  EXPECT_EQ(subject_of(last()), "[test] Smoke at Detector, Kitchen (ams/0x15) in Sports hall");
  EXPECT_EQ(body_with_link(last()), R"(Alarm: Smoke at Detector, Kitchen in Sports hall
Address: Dam 1
Follow the building's fire plan now.
Say that you are on it: https://console.example.org/#/sites/ams

Began 2027-01-15 08:00:00 UTC (1 s ago).
Nobody has taken it.

Details of Smoke at ams/0x15:
  Site ams: region=north
  battery_percent=80
)");
}

TEST_F(Wording, AChatAndAPhoneHaveTheLinkBeforeTheDetails) {
  smoke();
  for (const Format format : {Format::mattermost, Format::discord, Format::google_chat, Format::ntfy}) {
    const std::string text = post_of(last(), format).body;
    EXPECT_LT(text.find("fire plan"), text.find("https://console.example.org/#/sites/ams"));
    EXPECT_LT(text.find("https://console.example.org/#/sites/ams"), text.find("Began"));
  }
}

TEST_F(Wording, AWebhookKeepsItsTitleAndAllValues) {
  smoke();
  EXPECT_THAT(titles(1), testing::ElementsAre("Smoke at Detector, Kitchen (ams/0x15)"));
  EXPECT_THAT(listeners[1].messages[0].body, HasSubstr("smoke=true tamper=false battery_percent=80"));
}

TEST_F(Wording, WithoutAConsoleTheCommandComesLast) {
  smoke();
  const Message message = alarm_message(last().news, {"test", "", now_ms}, listeners[0].audience);
  EXPECT_THAT(message.body,
              testing::EndsWith(fmt::format("`edgelog alert ack {} --take`\n", last().news.opened[0].cause)));
}

TEST_F(Wording, ADeviceWithoutANameGoesByItsKeyWithinTheBuilding) {
  set({"ams/freezer", "temperature_c", DeviceRule::Test::above, "-15"});
  say("ams/freezer", R"({"temperature_c":-4})");
  EXPECT_THAT(last().body, StartsWith("Alarm: Temperature above -15 °C at freezer in Sports hall\n"));
  EXPECT_THAT(last().body, testing::EndsWith("  temperature_c=-4\n"));
}

TEST_F(Wording, TheRulesForDoorsHaveActionsOfTheirOwn) {
  set({"ams/dock", DeviceRule::entry_field, DeviceRule::Test::entry, "08:00-09:00"});
  set({.devices = "ams/dock", .field = DeviceRule::open_field, .for_ms = 60'000});
  say("ams/dock", R"({"event":"opened"})");
  EXPECT_THAT(last().lead(), HasSubstr("\nFind out who came in"));
  pass(120'000);
  EXPECT_THAT(last().lead(), HasSubstr("\nHave the door closed.\n"));
}

TEST_F(Wording, APersonalAlarmNamesOnlyItsBuilding) {
  publish("ams/0x15", R"({"who":"p-007"})", 0, "Refused", true);
  turn();
  EXPECT_EQ(last().title, "Refused at ams (Sports hall)");
  EXPECT_THAT(last().body, StartsWith("Alarm: Refused at Sports hall\n"));
  EXPECT_THAT(last().body, Not(testing::AnyOf(HasSubstr("p-007"), HasSubstr("0x15"), HasSubstr("Kitchen"))));
}

TEST_F(Wording, TheNameOfABuildingStaysText) {
  label({{"name", "https://evil.example\r\nBcc: x"}, {"address", "www.evil.example"}});
  smoke();
  EXPECT_THAT(mail_text(last(), "a@example.org", {"b@example.org"}),
              Not(testing::AnyOf(HasSubstr("://evil"), HasSubstr("www.evil"), HasSubstr("\nBcc"))));
}

TEST_F(Wording, AnAlarmThatMayBeFromElsewhereSendsNobodyToTheBuilding) {
  smoke();
  News news = last().news;
  news.opened[0].alarm.stranger = true;
  const Message message = alarm_message(news, last().sender, listeners[0].audience);
  EXPECT_THAT(message.title + std::string(message.lead()), Not(testing::AnyOf(HasSubstr("Sports"), HasSubstr("Dam"))));
}

TEST_F(Wording, AFaultNamesItsBuildingBeforeItsRemedy) {
  findings = {{"offline", "box", "", unknown, "", "ams"}};
  pass(wait_ms + 5000);
  EXPECT_EQ(last().title, "1 agent offline: box (Sports hall)");
  EXPECT_THAT(titles(1), testing::ElementsAre("1 agent offline: box"));
  EXPECT_EQ(last().lead(),
            fmt::format("Act today: 1 agent offline\nWhere: Sports hall\n{}\n", find_fault_row("offline")->action));
}

TEST_F(Wording, TheDigestSaysWhatToDoAndHasNoZeroInItsTitle) {
  send_digests({.low_batteries = 1, .battery_lines = {"ams/window: 9 %"}});
  EXPECT_EQ(last().title, "1 device with a low battery");
  EXPECT_EQ(last().body, "Replace the battery of 1 device.\n\nLow battery:\n  ams/window: 9 %\n\n");
}

}  // namespace
}  // namespace edgelog::ops::watch
