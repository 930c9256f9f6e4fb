#include "ops/devices/temperatures.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace edgelog::ops {
namespace {

using Texts = std::vector<std::string>;

DeviceRow in_room(const std::string& room, const std::string& name, const std::map<std::string, double>& values,
                  DeviceState state = DeviceState::ok) {
  DeviceRow row{};
  row.site = "ams";
  row.device.name = name;
  row.given.room = room;
  row.state = state;
  for (const auto& [field, value] : values)
    row.readings.push_back({field, "climate", json::Kind::number, fmt::format("{}", value), 0, row.key(), field});
  return row;
}

// "room: wall desk 21 cold"
Texts temperature_texts(const std::vector<DeviceRow>& rows) {
  Texts texts;
  for (const Temperature& one : temperatures_of(rows)) {
    std::string& text = texts.emplace_back(one.is_room ? "room: " : "");
    for (const Thermometer& sensor : one.sensors) text += sensor.device->device.name + ' ';
    text += fmt::format("{:.3g}{}", one.value, one.is_cold ? " cold" : "");
  }
  return texts;
}

TEST(Temperatures, FridgesAndPipesStandApartFromTheirRoom) {
  EXPECT_EQ(temperature_texts({in_room("Kitchen", "freezer", {{"temperature_c", -19.8}}),
                               in_room("Kitchen", "fridge", {{"temperature_c", 4}, {"setpoint_c", 4}}),
                               in_room("Kitchen", "pipe", {{"temperature_c", 38}}),
                               in_room("Kitchen", "valve", {{"setpoint_c", 23}}),
                               in_room("Kitchen", "wall", {{"temperature_c", 20.8}}),
                               in_room("kitchen", "shelf", {{"temperature_c", 21.2}})}),
            (Texts{"freezer -19.8", "fridge 4", "pipe 38", "room: wall shelf 21 cold"}));
  EXPECT_EQ(temperature_texts({in_room("Store", "freezer", {{"temperature_c", -20}})}), Texts{"freezer -20"});
}

TEST(Temperatures, AWarmPipeDoesNotHideAFreezingRoom) {
  EXPECT_EQ(temperature_texts({in_room("Hall", "pipe", {{"temperature_c", 19}}),
                               in_room("Hall", "thermostat", {{"temperature_c", -1}, {"setpoint_c", 18}})}),
            (Texts{"pipe 19", "room: thermostat -1 cold"}));
}

TEST(Temperatures, ASilentSensorCountsOnlyIfThereIsNoOther) {
  const DeviceRow dead = in_room("Hall", "dead", {{"temperature_c", 22}}, DeviceState::silent);
  EXPECT_EQ(temperature_texts({dead, in_room("Hall", "wall", {{"temperature_c", 17}})}), Texts{"room: dead wall 17"});
  EXPECT_EQ(temperature_texts({dead}), Texts{"room: dead 22"});
}

}  // namespace
}  // namespace edgelog::ops
