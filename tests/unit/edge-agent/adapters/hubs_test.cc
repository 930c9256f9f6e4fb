// Hubs, their announcements and Home Assistant's changes, down to the agent's log.
#include <gmock/gmock.h>

#include "edge-agent/adapters/mapping_remarks.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

class Hubs : public ::testing::Test {
 protected:
  using Events = std::vector<std::string>;

  void restart(const std::string& mapping = "homeassistant-3") {
    b.driver->hurry();
    b.settle();
    Config config;
    config.agent = "edge-1";
    b.open(mapping, config);
  }
  // Each is "ATTRIBUTE PAYLOAD".
  void stream(const std::string& entity, const Events& messages) {
    for (const std::string& one : messages)
      b.deliver("homeassistant/" + entity + '/' + one.substr(0, one.find(' ')), one.substr(one.find(' ') + 1));
  }
  void announce(const std::string& path, const std::string& members) {
    b.deliver("homeassistant/" + path + "/config", '{' + members + '}');
  }
  void snapshot(const std::string& topic, const std::string& payload) {
    b.intake->deliver_subscribed(topic, {as_bytes(payload)}, Arrival::snapshot, 1);
    b.driver->settle();
  }
  Events after(int time_s = 3) {
    b.intake->tend();
    b.settle(seconds(time_s));
    b.intake->tend();
    Events events = b.stored();
    for (std::string& event : events) event.erase(0, event.find('/') + 1);
    return events;
  }

  Bench b{"homeassistant-3"};
};

TEST(ValueTemplates, TheUsualFormsAreReadAndNoOtherIsGuessed) {
  const std::pair<const char*, const char*> forms[] = {
      {"{{value_json['a b'][1].c}}", "7"},
      {"{{ (value_json.t | float(0) / 10) | round(1) }}", "21.6"},
      {"{{ float(value_json.get('t', 0)) * 2 - 1 }}", "430.4"},
      {"{{ 'ON' if value_json.t >= 200 else 'OFF' }}", "ON"},
      {"{%- if value_json.s == 'wet' -%} ON {% else %} OFF {% endif %}", "ON"},
      {"{{ not value_json.n }}", "true"},
      {"{{ value_json.s | upper if value_json.s is defined else None }}", "WET"},
      {"{{ {0: 'idle', 2: 'smoke'}[value_json.n] | default(value_json.n) }}", "idle"},
      {"{% set v = {None:None,'wet':'leak'} %}{{ v[value_json.s] }}", "leak"},
      {"{{ value_json.gone | default(0) }}", "nothing"},
      {"{{ 'ON' if value_json.gone else 'OFF' }}", "nothing"},
      {"{{ value_json.t / 0 }}", "nothing"},
      {"{{ value_json }}", "nothing"},
      {"{{ value_json.t + 1 * 2 }}", "unread"},
      {"{{ value_json.t + value_json.n }}", "unread"},
      {"{{ value_json.s | int(base=16) }}", "unread"},
      {"{{ value_json.t }}0", "unread"},
      {"{{ value_json['", "unread"}};
  for (const auto& [form, expected] : forms) {
    const auto parsed = ValueTemplate::parse(form);
    EXPECT_EQ(parsed ? parsed->read(R"({"a b":[0,{"c":7}],"t":215.7,"s":"wet","n":0})").value_or("nothing") : "unread",
              expected)
        << form;
  }
}

TEST_F(Hubs, InterleavedChangesKeepTheirOwnUnitsAlsoAcrossARestart) {
  stream("sensor/t", {"state 21.5", "state 71.6", R"(unit_of_measurement "\u00b0C")"});
  restart();
  stream("sensor/t", {R"(unit_of_measurement "°F")", R"(device_class "temperature")", R"(device_class "temperature")",
                      R"(friendly_name "T")", R"(friendly_name "T")"});
  EXPECT_EQ(after(0), (Events{R"(sensor.t {"temperature_c":21.5})", R"(sensor.t {"temperature_c":22})"}));
  stream("sensor/t", {"state 17", R"(unit_of_measurement "°Ré")"});
  EXPECT_EQ(after(), Events{R"(sensor.t {"state":"17","value":17,"unit":"°Ré"})"});
}

TEST_F(Hubs, ADetectorsFirstStateWaitsForItsClassAndUnavailableEndsNoAlarm) {
  stream("binary_sensor/garage", {"state off", R"(device_class "heat")", "state on", "state unavailable"});
  EXPECT_EQ(after(),
            (Events{R"(binary_sensor.garage {"heat_alarm":false})", R"(binary_sensor.garage {"heat_alarm":true})",
                    R"(binary_sensor.garage {"state":"unavailable","online":false})"}));
  stream("binary_sensor/rain_state_piezo", {"state on", R"(device_class "moisture")"});
  stream("binary_sensor/drain", {"state on"});
  stream("sensor/cell", {"state 3", R"(unit_of_measurement "%")", R"(device_class "battery")"});
  EXPECT_EQ(after(),
            (Events{R"(binary_sensor.drain {"state":"on"})", R"(binary_sensor.rain_state_piezo {"state":"on"})",
                    R"(sensor.cell {"battery_percent":3})"}));
  stream("binary_sensor/drain", {R"(device_class "moisture")"});
  EXPECT_EQ(after(), Events{R"(binary_sensor.drain {"water_leak":true})"});
}

TEST_F(Hubs, AnAnnouncedEntityIsStoredOnceUntilItIsRemovedAndItsNamesakeIsKept) {
  announce("device/n",
           R"("dev":{"name":"Hall"},"~":"n","cmps":{"s":{"p":"binary_sensor","dev_cla":"smoke","stat_t":"~/s"}})");
  restart();
  b.deliver("n/s", "ON");
  const Events copy{"state on", R"(device_class "smoke")", R"(friendly_name "Hall Smoke")"};
  stream("binary_sensor/hall_smoke", copy);
  stream("binary_sensor/other", copy);
  EXPECT_EQ(after(), (Events{R"(n/s {"smoke":true})", R"(binary_sensor.other {"smoke":true})"}));
  b.deliver("homeassistant/device/n/config", "");
  EXPECT_FALSE(b.intake->entities().announced().follows("n/s"));
}

TEST_F(Hubs, ACopyCountsUntilItsOriginalIsHeardAndItsAlarmStillEnds) {
  announce("binary_sensor/n/s", R"("name":"Hall","dev_cla":"smoke","stat_t":"n/s")");
  stream("binary_sensor/hall", {"state on", R"(device_class "smoke")", R"(friendly_name "Hall")"});
  b.deliver("n/s", "OFF");
  stream("binary_sensor/hall", {"state off", "state on"});
  EXPECT_EQ(after(), (Events{R"(binary_sensor.hall {"smoke":true})", R"(n/s {"smoke":false})",
                             R"(binary_sensor.hall {"smoke":false})"}));
}

TEST_F(Hubs, ZWavesDetectorsNeedNoClass) {
  const std::string topic = "zwave/n/113/0/CO_Alarm/Sensor_status";
  announce("sensor/n/co", R"("val_tpl":"{{ {0:'idle',1:'a',2:'b'}[value_json.value] }}","stat_t":")" + topic + '"');
  b.deliver(topic, R"({"value":1})");
  EXPECT_EQ(after(), Events{R"(n/co {"carbon_monoxide":true})"});
}

TEST_F(Hubs, NoAnnouncementStoresASecretAPictureOrAPositionAndWhatIsUnreadIsListed) {
  announce("sensor/a", R"("stat_t":"x","dev_cla":"temperature","val_tpl":"{{ value_json.lat }}")");
  announce("sensor/b", R"("stat_t":"x","val_tpl":"{{ value_json.network_key[0] }}")");
  announce("sensor/c", R"("stat_t":"x")");
  announce("sensor/d", R"("stat_t":"x","val_tpl":"{{ now() }}")");
  announce("sensor/e", R"("stat_t":"#")");
  announce("text/f", R"("stat_t":"homeassistant/sensor/f/state")");
  b.deliver("x", R"({"lat":52.1,"network_key":[7]})");
  b.deliver("x", "\xff\xd8\xff");
  b.deliver("x", "52.3702, 4.8952");
  for (const char* entity :
       {"sensor/f", "person/a", "input_text/gate", "sensor/phone_geocoded_location", "sensor/door_code"})
    stream(entity, {"state 4711"});
  stream("sensor/car", {"state 1", "latitude 52.1", R"(street "Dam 1")", "doors 4"});
  EXPECT_EQ(after(), Events{R"(sensor.car {"state":"1","value":1,"extra":{"doors":4}})"});
  EXPECT_FALSE(b.intake->entities().announced().follows("#"));
  EXPECT_THAT(mapping_notes(*b.intake), ::testing::Contains(::testing::HasSubstr("sensor/d (its value_template")));
}

TEST_F(Hubs, AnnouncementsAreLimited) {
  std::string components = R"("0":{})";
  for (int i = 1; i < 400; ++i) components += ",\"" + std::to_string(i) + R"(":{"p":"binary_sensor","name":"a"})";
  const std::string large = R"("stat_t":"x","pl_on":")" + std::string(2000, 'a') + R"(","cmps":{)" + components + '}';
  for (int i = 0; i < 11; ++i) announce("device/d" + std::to_string(i), large);
  EXPECT_THAT(b.intake->entities().unread(),
              ::testing::Contains(::testing::HasSubstr("device/d10 (the input has reached")));
}

TEST_F(Hubs, ARestartMakesNoEventAndADeathOneForTheHubAndEachDetector) {
  restart("zigbee2mqtt-2");
  const std::string status = "zigbee2mqtt/bridge/state";
  snapshot("zigbee2mqtt/hall", R"({"smoke":false})");
  b.deliver("zigbee2mqtt/shed", R"({"smoke":false})");
  b.deliver("zigbee2mqtt/shed/availability", R"({"state":"offline"})");
  b.deliver("zigbee2mqtt/lamp", R"({"state":"ON"})");
  after();
  b.deliver(status, R"({"state":"offline"})");
  EXPECT_EQ(after(10), Events{});
  EXPECT_TRUE(b.intake->hub_down_since());
  b.deliver(status, "online");
  EXPECT_EQ(after(60), Events{});
  b.deliver(status, "offline");
  restart("zigbee2mqtt-2");
  EXPECT_EQ(after(60), (Events{R"(zigbee2mqtt/online {"online":false,"hub":true})",
                               R"(hall/online {"online":false,"via":"zigbee2mqtt"})"}));
  restart("zigbee2mqtt-2");
  snapshot(status, "offline");
  EXPECT_EQ(after(60), Events{});
  b.deliver(status, "online");
  EXPECT_EQ(after(), (Events{R"(zigbee2mqtt/online {"online":true,"hub":true})",
                             R"(hall/online {"online":true,"via":"zigbee2mqtt"})"}));
  EXPECT_THAT(mapping_notes(*b.intake), ::testing::Contains(::testing::HasSubstr("connects through the agent")));
}

TEST_F(Hubs, OnlyAnAlarmThatIsRetainedAtTheFirstStartIsToldAndOnlyOnce) {
  for (const bool first : {true, false}) {
    restart();
    snapshot("homeassistant/binary_sensor/a/state", "on");
    snapshot("homeassistant/binary_sensor/a/friendly_name", R"("A")");
    snapshot("homeassistant/binary_sensor/a/device_class", R"("moisture")");
    snapshot("homeassistant/sensor/b/state", "7");
    EXPECT_EQ(after(), Events(first ? 1 : 0, R"(binary_sensor.a {"water_leak":true,"age_unknown":true})"));
    restart("zigbee2mqtt-2");
    snapshot("zigbee2mqtt/wet", R"({"water_leak":true})");
    snapshot("zigbee2mqtt/dry", R"({"water_leak":false})");
    snapshot("zigbee2mqtt/broken", "{\"");
    EXPECT_EQ(after(), Events(first ? 1 : 0, R"(wet {"water_leak":true,"age_unknown":true})"));
  }
}

}  // namespace
}  // namespace edgelog::agent
