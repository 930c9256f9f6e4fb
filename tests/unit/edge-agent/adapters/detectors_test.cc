// Detectors that a discovery message announces, and what a site says about its mappings.
#include <gtest/gtest.h>

#include "edge-agent/adapters/mapping_remarks.h"
#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mappings/shipped.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// A user's own, for devices that report below Home Assistant's topic.
constexpr const char* states_mapping = R"(device_classes = true
[[topic]]
pattern = "homeassistant/{path...}/config"
ignore = true
[[topic]]
pattern = "homeassistant/{domain}/{entity...}/{attribute}"
device = "{topic.domain}.{topic.entity}"
bare = "{topic.attribute}"
event = [{ stream = "homeassistant", others = "apart" }]
[[topic]]
pattern = "homeassistant/{domain}/{entity...}/state"
device = "{topic.domain}.{topic.entity}"
same_as = "homeassistant/{domain}/{entity...}/{attribute}"
)";

// The value of the last event that the message makes.
std::string value_of_last(Bench& b, const std::string& topic, const std::string& payload) {
  b.deliver(topic, payload);
  const auto events = b.stored();
  return events.empty() ? "" : events.back().substr(events.back().find(" {") + 1);
}

TEST(DeviceClass, ABinarySensorGainsItsAlarmUntilItIsRemoved) {
  Bench b("esphome-2");
  const std::string config = "homeassistant/binary_sensor/n/wet/config", state = "n/binary_sensor/wet/state";
  EXPECT_TRUE(b.intake->wants(config));
  b.deliver(config, R"({"dev_cla":"moisture","~":"n/binary_sensor/wet","stat_t":"~/state"})", true);
  EXPECT_EQ(value_of_last(b, state, "ON"), R"({"state":"ON","water_leak":true})");
  EXPECT_EQ(value_of_last(b, state, "unavailable"), R"({"state":"unavailable"})");
  b.deliver(config, "{broken");
  EXPECT_EQ(value_of_last(b, state, "OFF"), R"({"state":"OFF","water_leak":false})");
  b.deliver(config, "");
  EXPECT_EQ(value_of_last(b, state, "ON"), R"({"state":"ON"})");
}

TEST(DeviceClass, ASensorThatHomeAssistantTurnsOffByItselfIsMomentary) {
  Bench b("esphome-2");
  const std::string state = "n/binary_sensor/radio/state";
  b.deliver("homeassistant/binary_sensor/n/radio/config",
            R"({"dev_cla":"smoke","off_dly":9,"stat_t":")" + state + "\"}");
  EXPECT_EQ(value_of_last(b, state, "ON"), R"({"state":"ON","smoke":true,"momentary":true})");
}

TEST(DeviceClass, AMeterOfTheSameClassIsNoDetector) {
  Bench b(states_mapping);
  b.deliver("homeassistant/sensor/m/config", R"({"device_class":"gas","state_topic":"homeassistant/sensor/m/state"})");
  b.deliver("homeassistant/sensor/m/device_class", R"("gas")");
  EXPECT_EQ(value_of_last(b, "homeassistant/sensor/m/state", "on"), R"({"state":"on"})");
}

TEST(DeviceClass, ADeviceMayAnnounceSeveralWithTheirOwnWords) {
  Bench b(states_mapping);
  b.deliver("homeassistant/device/d/config", R"({"stat_t":"homeassistant/sensor/d/state","cmps":{
    "a":{"p":"binary_sensor","dev_cla":"smoke","val_tpl":"{{ value_json.s }}","pl_on":1,"pl_off":0},
    "b":{"p":"binary_sensor","dev_cla":"smoke","val_tpl":"{{ value_json['t'] }}","pl_on":false,"pl_off":true},
    "c":{"p":"sensor","dev_cla":"gas","val_tpl":"{{ value_json.g }}"},
    "d":{"p":"binary_sensor","dev_cla":"gas","val_tpl":"{{ not value_json.g }}"}}})");
  b.deliver("homeassistant/sensor/d/state", R"({"s":1,"t":true,"g":"ON"})");
  EXPECT_EQ(b.stored(), (std::vector<std::string>{R"(site-a/sensor.d/s {"state":"1","value":1,"smoke":true})",
                                                  R"(site-a/sensor.d/t {"state":"true","smoke":false})",
                                                  R"(site-a/sensor.d/g {"state":"ON"})"}));
}

TEST(DeviceClass, AnAlarmThatCameBeforeItsClassIsRaisedOnce) {
  Bench b(states_mapping);
  const std::string entity = "homeassistant/binary_sensor/hall/";
  EXPECT_EQ(value_of_last(b, entity + "state", "on"), R"({"state":"on"})");
  EXPECT_EQ(value_of_last(b, entity + "device_class", R"("smoke")"), R"({"state":"on","smoke":true})");
  EXPECT_EQ(value_of_last(b, entity + "device_class", R"("smoke")"), R"({"state":"smoke"})");
}

TEST(DeviceClass, ItOutlivesARestart) {
  Bench b(states_mapping);
  b.deliver("homeassistant/binary_sensor/hall/device_class", R"("carbon_monoxide")", true);
  b.settle();
  Config config;
  config.agent = "edge-1";
  b.open(states_mapping, config);
  EXPECT_EQ(value_of_last(b, "homeassistant/binary_sensor/hall/state", "on"),
            R"({"state":"on","carbon_monoxide":true})");
}

TEST(DeviceModels, TheBridgesListSaysWhatAnUnnamedAlarmDetects) {
  Bench b("zigbee2mqtt-2");
  const std::string list = "zigbee2mqtt/bridge/devices", state = R"({"alarm_1":true})";
  const std::string plain = R"({"extra":{"alarm_1":true}})", leak = R"({"water_leak":true,"extra":{"alarm_1":true}})";
  EXPECT_TRUE(b.intake->wants(list));
  b.deliver(list, R"([{"friendly_name":"Coordinator","definition":null},
    {"friendly_name":"cellar/sink","definition":{"model":"ZB-WS01","exposes":[{"name":"alarm_1"}]}},
    {"friendly_name":"door","definition":{"model":"other"}}])",
            true);
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/door", state), plain);
  b.settle();
  Config config;
  config.agent = "edge-1";
  b.open("zigbee2mqtt-2", config);
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/cellar/sink", state), leak);

  b.deliver(list, R"([{"friendly_name":"bath","definition":{"model":"ZB-WS01"}},{"friendly_name":"cut off)");
  for (const char* topic : {"zigbee2mqtt/bath", "zigbee2mqtt/cellar/sink"})
    EXPECT_EQ(value_of_last(b, topic, state), leak);
  b.deliver(list, "[]");
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/bath", state), plain);
}

TEST(MappingNames, EachNameOfAMakerMeansItsOneMapping) {
  for (const std::string_view numbered : numbered_mapping_names) {
    const std::string plain(plain_mapping_name(numbered));
    EXPECT_EQ(find_mapping(std::string(numbered))->name, plain);
    EXPECT_EQ(find_mapping(std::string(numbered))->retired.text, "");
    EXPECT_EQ(find_mapping(plain)->retired.instead, fmt::format("mapping = \"{}\"", numbered));
  }
  EXPECT_EQ(find_mapping("homeassistant-3")->retired.instead, "mapping = \"homeassistant-5\"");
  EXPECT_EQ(find_mapping("hikvision")->retired.text, "");
  EXPECT_FALSE(find_mapping("shelly-3"));
}

TEST(MappingNames, AFileIsRetiredByItsBaseOrByHowItReadsEntities) {
  const auto retired = [](const std::string& text) {
    const auto mapping = read_mapping(*config::Document::from_text(text, "x.toml"), find_shipped_mapping);
    return mapping ? mapping->retired.text : mapping.error().what;
  };
  const std::string head = "mapping = 1\nname = 'x'\n", copy(*find_shipped_mapping("homeassistant"));
  EXPECT_EQ(retired(head + "extends = 'shelly'"), "extends = \"shelly\"");
  EXPECT_EQ(retired(head + "extends = 'homeassistant-5'\nentities.detectors = ['a']"), "");
  EXPECT_EQ(retired("successor = 'y'\nmissed_alarms = 'smoke'\n" + copy), "");
  EXPECT_TRUE(retired(std::string(copy).insert(copy.find("strict = "), "# ")).starts_with("[entities] without"));
}

TEST(MappingRemarks, AMistypedTopicIsShownForADayAlthoughOthersFit) {
  Bench b("json");
  b.deliver("events/climate/hall", "{\"t\":1}");
  EXPECT_FALSE(b.intake->wants("event/<b>/attic"));
  EXPECT_NE(mapping_notes(*b.intake).at(0).find("event/<b>/attic"), std::string::npos);
  EXPECT_NE(mapping_html(*b.intake).find("<td>event/&lt;b&gt;/attic<td>1"), std::string::npos);
  for (int i = 0; i < 500; ++i) b.intake->wants(fmt::format("other/{}", i));
  EXPECT_EQ(b.intake->unmatched().size(), 100u);
  b.advance(seconds(86'400));
  EXPECT_EQ(mapping_notes(*b.intake).size(), 0u);
}

TEST(Extends, AFileAddsFieldsRulesAndTopicsAndKeepsTheRest) {
  Bench b(R"(extends = "zigbee2mqtt-2"
values.device.voc_ppb = { field = "voc", kind = "number" }
[[topic]]
pattern = "zigbee2mqtt/{device...}"
[[topic.event]]
stream = "alarms"
has = ["alarm_1"]
use = ["device"]
others = "extra"
value.smoke = { field = "alarm_1", kind = "boolean" }
[[topic]]
pattern = "annex/{device}"
same_as = "zigbee2mqtt/{device...}"
)");
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/a", R"({"voc":3,"temperature":20})"), R"({"voc_ppb":3,"temperature_c":20})");
  EXPECT_EQ(value_of_last(b, "annex/b", R"({"alarm_1":true,"battery":9})"), R"({"smoke":true,"battery_percent":9})");
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/a/set", R"({"alarm_1":true})"), "");
  EXPECT_EQ(value_of_last(b, "zigbee2mqtt/a", R"({"voc":4,"pin_code":"589472"})"), R"({"voc_ppb":4})");
}

TEST(Extends, AnUnknownNameIsAMistake) {
  const auto document = config::Document::from_text("mapping = 1\nname = 'x'\nextends = 'shely'\n", "x.toml");
  const auto mapping = read_mapping(*document, find_shipped_mapping);
  ASSERT_FALSE(mapping);
  EXPECT_NE(mapping.error().what.find("x.toml:3: extends: expected the name of a mapping that ships"),
            std::string::npos);
}

}  // namespace
}  // namespace edgelog::agent
