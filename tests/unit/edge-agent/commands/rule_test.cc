#include "edge-agent/commands/rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace edgelog::commands {
namespace {

using testing::HasSubstr;

const std::vector<Rule> office_rules{
    {"setpoints",
     {"office-*", "a*b*a"},
     "z/{device}/set",
     {{"celsius", NumberField{12, 24}}, {"mode", ChoiceField{{"heat", "off"}}}, {"lock", BooleanField{}}}},
    {"setpoints", {"*"}, "other/{device}", {{"celsius", NumberField{0, 99}}}, seconds(5), false, "", {"u-{device}"}}};

// "TOPIC PAYLOAD", or "refused: REASON".
std::string verdict(std::string_view device, std::string_view value, std::size_t rules = 1) {
  const auto admitted = admit(std::span(office_rules).first(rules), "setpoints", device, value);
  return admitted ? admitted->topic + ' ' + admitted->payload : "refused: " + admitted.error().what;
}

TEST(CommandRule, ThePayloadIsBuiltFromTheCheckedFields) {
  EXPECT_EQ(verdict("office-3", "{ \"c\\u0065lsius\" : 18 ,\n\"mode\":\"\\u006fff\", \"lock\": true }"),
            R"(z/office-3/set {"celsius":18,"mode":"off","lock":true})");
  EXPECT_EQ(verdict("office-ü", R"({"celsius":24.0})"), R"(z/office-ü/set {"celsius":24.0})");
  EXPECT_EQ(verdict("office-{device}", R"({"celsius":12})"), R"(z/office-{device}/set {"celsius":12})");
}

TEST(CommandRule, OneWrongFieldRefusesTheWholeCommand) {
  for (const char* value : {"", "18", "null", "{}", "[{\"celsius\":18}]", R"({"celsius":18} x)", R"({"celsius":11.9})",
                            R"({"celsius":25})", R"({"celsius":"18"})", R"({"celsius":1e400})", R"({"celsius":-0})",
                            R"({"celsius":null})", R"({"celsius":[18]})", R"({"celsius":18,"celsius":18})",
                            R"({"celsius":18,"valve":1})", R"({"mode":"HEAT"})", R"({"lock":1})"})
    EXPECT_TRUE(verdict("office-3", value).starts_with("refused")) << value;
  EXPECT_EQ(verdict("office-3", R"({"celsius":180})"), "refused: celsius: expected a number from 12 to 24, got 180");
  EXPECT_THAT(verdict("office-3", R"({"a\nb":1})"), HasSubstr("no field a\\nb, only celsius, lock, mode"));
}

TEST(CommandRule, ADeviceAddsNoLevelAndNoWildcard) {
  using namespace std::string_view_literals;
  for (const std::string_view device :
       {""sv, "a/b"sv, "+"sv, "a#"sv, "$SYS"sv, "a\0b"sv, "a\n"sv, "\xff"sv, "\uffff"sv})
    EXPECT_THAT(verdict(device, R"({"celsius":18})", 2), HasSubstr("expected a device's name")) << device;
}

std::string shaped(std::string_view shape, std::string_view device, std::string_view value) {
  Rule rule = office_rules.front();
  auto parsed = PayloadShape::parse(shape, {"celsius", "mode", "lock"});
  if (!parsed) return "no shape";
  rule.payload = std::move(*parsed);
  rule.devices = {"*", "office/*"};
  rule.slashes = true;
  const auto admitted = admit({&rule, 1}, "setpoints", device, value);
  return admitted ? admitted->payload : "refused: " + admitted.error().what;
}

TEST(CommandRule, ValuesStayValuesInAShapedPayload) {
  EXPECT_EQ(shaped("{mode}", "a", R"({"mode":"off"})"), "off");
  EXPECT_EQ(shaped(R"({"p":{"t":[{celsius}],"m":{mode},"e":{}},"id":"c.{device}"})", R"(","x":"{mode})",
                   R"({"celsius":18,"mode":"off"})"),
            R"({"p":{"t":[18],"m":"off","e":{}},"id":"c.\",\"x\":\"{mode}"})");
  EXPECT_THAT(shaped("{mode},{celsius}", "a", R"({"mode":"off"})"), HasSubstr("expected the field celsius"));
  for (const char* shape : {"{device}", "{mod}", "{mode", "x {mode", "{{mode}:1}", "[1{celsius}]", R"(["\{mode}"])"})
    EXPECT_EQ(shaped(shape, "a", R"({"mode":"off"})"), "no shape") << shape;
}

TEST(CommandRule, AStarStaysWithinOneLevelOfAName) {
  EXPECT_EQ(shaped("{mode}", "office/west", R"({"mode":"off"})"), "off");
  for (const char* device : {"bridge/request", "office/west/set", "office/", "/office"})
    EXPECT_THAT(shaped("{mode}", device, R"({"mode":"off"})"), HasSubstr("no [[command]] table")) << device;
}

TEST(CommandRule, TheFirstTableThatNamesTheDeviceDecides) {
  EXPECT_THAT(verdict("office-3", R"({"celsius":50})", 2), HasSubstr("from 12 to 24"));
  EXPECT_EQ(verdict("sauna", R"({"celsius":50})", 2), R"(other/sauna {"celsius":50})");
  EXPECT_EQ(admit(office_rules, "setpoints", "sauna", R"({"celsius":50})")->logins,
            std::vector<std::string>{"u-sauna"});
  for (const char* device : {"sauna", "my-office-3", "ab", "aab"})
    EXPECT_THAT(verdict(device, R"({"celsius":18})"), HasSubstr("no [[command]] table")) << device;
  EXPECT_TRUE(verdict("aba", R"({"celsius":18})").starts_with("z/"));
  EXPECT_FALSE(admit(office_rules, "other-topic", "office-3", R"({"celsius":18})"));
}

}  // namespace
}  // namespace edgelog::commands
