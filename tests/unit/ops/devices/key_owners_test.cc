#include <gtest/gtest.h>

#include "ops/devices/rows.h"
#include "ops/devices/tracker.h"
#include "ops/devices/whole_device.h"

namespace edgelog::ops {
namespace {

using Names = std::vector<std::string>;

// The tracker writes rows, and the names and rules read them, as in the two threads of `edgelog watch`.
struct KeyOwnersTest : testing::Test {
  std::string write(const std::string& key, const std::string& value) {
    const EventView record{.record = {.key = as_bytes(key), .value = as_bytes(value)}};
    read_device_row(registry, reader, record);
    return rules.read(reader, record);
  }
  void send(const std::string& device, const std::string& topic, std::string_view value) {
    const std::string key = "ams/" + device;
    tracker.add({.offset = ++offset,
                 .time_ms = offset,
                 .record = {.key = as_bytes(key), .value = as_bytes(value)},
                 .from_agent = true},
                registry.source_number({topic, PartitionIndex{0}}));
    std::map<std::string, std::string> rows;
    tracker.write_states(100, [&rows](const std::string& row, const auto& text) { rows[row] = text.value_or(""); });
    for (const auto& [row, text] : rows) reconsidered = write(row, text);
  }
  void write_row_of_0_10(const std::string& device) {
    write("ams/" + device,
          R"({"v":1,"site":"ams","last_ms":0,"latest":[{"topic":"zigbee","partition":0,"offset":0}]})");
  }
  void name(const std::string& device, const std::string& given) {
    write("/name/ams/" + device, name_row("ams", {given, ""}, "me"));
  }
  std::string name_at(const std::string& key) const { return registry.names().text_for("ams", "ams/" + key); }
  Names devices() const {
    Names all;
    for_each_device(registry.sites().at("ams"), [&all](const WholeDevice& device) { all.emplace_back(device.name); });
    return all;
  }

  Registry registry;
  Tracker tracker{registry, 0};
  Rules rules;
  json::Reader reader;
  std::int64_t offset = 0;
  std::string reconsidered;
};

TEST_F(KeyOwnersTest, AChannelHasItsDevicesNameBeforeAndAfterItsFirstEvent) {
  send("0xa1", "zigbee", R"({"battery_percent":90})");
  name("0xa1", "Detector");
  write_row_of_0_10("0xa1/smoke_alarm_1");
  for (const std::string channel : {"0xa1/smoke_alarm_1", "0xa1/smoke_alarm_2"}) {
    EXPECT_EQ(name_at(channel), "Detector");
    send(channel, "zigbee", R"({"smoke":true})");
    EXPECT_EQ(name_at(channel), "Detector");
  }
  EXPECT_EQ(devices(), Names{"0xa1"});
}

TEST_F(KeyOwnersTest, AFirstEventSaysWhetherItsKeyIsAChannelOrANewDevice) {
  name("hall", "Detector");
  const auto named = [this](const std::string& key) {
    Event first{};
    first.key = key;
    first.value = R"({"smoke":true})";
    return registry.names().text_for("ams", first, "zigbee");
  };
  EXPECT_EQ(named("ams/hall/smoke_alarm_1"), "Detector");
  EXPECT_EQ(named("ams/hall/cupboard"), "");
}

TEST_F(KeyOwnersTest, AChannelThatWasNamedAsADeviceStaysOne) {
  write_row_of_0_10("sump/water_leak_wire_1");
  name("sump/water_leak_wire_1", "Boiler");
  name("sump", "Box");
  for (const char* channel : {"sump/water_leak_wire_1", "sump/water_leak_wire_2"})
    send(channel, "zigbee", R"({"water_leak":false})");
  EXPECT_EQ(devices(), (Names{"sump", "sump/water_leak_wire_1"}));
  EXPECT_EQ(name_at("sump/water_leak_wire_1"), "Boiler");
}

TEST_F(KeyOwnersTest, DetectorsThatAreNamedLikeChannelsStayApart) {
  for (const char* device : {"floor/smoke_alarm_1", "floor/smoke_alarm_2"})
    send(device, "zigbee", R"({"smoke":false,"link_quality":90})");
  EXPECT_EQ(devices(), (Names{"floor/smoke_alarm_1", "floor/smoke_alarm_2"}));
}

TEST_F(KeyOwnersTest, ANameAndACaretakersLimitDoNotReachTheDeviceBelow) {
  const DeviceRule own{.devices = "ams/canteen",
                       .field = "temperature_c",
                       .test = DeviceRule::Test::below,
                       .limit = "15",
                       .site = "ams"};
  write(rule_key(own), encode(own));
  name("canteen", "Canteen");
  for (const char* device : {"canteen", "canteen/freezer"}) send(device, "climate", R"({"temperature_c":20})");
  EXPECT_EQ(reconsidered, "ams/canteen/freezer") << "an alarm that it has raised there must end";
  EXPECT_EQ(devices(), (Names{"canteen", "canteen/freezer"}));
  EXPECT_EQ(name_at("canteen/freezer"), "");
  EXPECT_EQ(rules.matching("ams/canteen", "climate").size(), 1U);
  EXPECT_EQ(rules.matching("ams/canteen/freezer", "climate").size(), 0U);

  const DeviceRule selection{"ams/canteen", "temperature_c", DeviceRule::Test::above, "30"};
  write(rule_key(selection), encode(selection));
  EXPECT_EQ(rules.matching("ams/canteen/freezer", "climate").size(), 1U) << "an operator's rule selects keys";
}

}  // namespace
}  // namespace edgelog::ops
