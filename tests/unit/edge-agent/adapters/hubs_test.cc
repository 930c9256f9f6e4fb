// Hubs, their announcements and Home Assistant's changes, down to the agent's log.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "edge-agent/adapters/mapping_remarks.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

class Hubs : public ::testing::Test {
 protected:
  using Events = std::vector<std::string>;

  void restart(const std::string& mapping = "homeassistant") {
    b.driver->hurry();
    b.settle();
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

  Config config;
  Bench b{"homeassistant"};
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

TEST_F(Hubs, ADeviceThatIsRenamedDuringAnAlarmEndsItUnderBothNamesAlsoAfterARestart) {
  announce("binary_sensor/n/s", R"("dev_cla":"smoke","stat_t":"s","dev":{"ids":"1","name":"Hall"})");
  restart();
  b.deliver("s", "ON");
  announce("binary_sensor/n/s", R"("dev_cla":"smoke","stat_t":"s","dev":{"ids":"1","name":"Attic"})");
  restart();
  b.deliver("s", "OFF");
  EXPECT_EQ(after(), (Events{R"(Hall/s {"smoke":true})", R"(Attic/s {"smoke":false})", R"(Hall/s {"smoke":false})"}));
}

TEST_F(Hubs, AHubThatWasRetiredBeforeTheFirstStartIsNotDead) {
  snapshot("homeassistant/status", "offline");
  EXPECT_EQ(after(20), Events{});
  EXPECT_FALSE(b.intake->hub_down_since());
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
  stream("binary_sensor/garage", {"state off", R"(device_class "smoke")", "state on", "state unavailable"});
  EXPECT_EQ(after(), (Events{R"(binary_sensor.garage {"smoke":false})", R"(binary_sensor.garage {"smoke":true})",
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
  EXPECT_EQ(after(), (Events{R"(Hall/s {"smoke":true})", R"(binary_sensor.other {"smoke":true})"}));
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

TEST_F(Hubs, TheDetectorsOfARemovedHubStayUnheardUntilItReturns) {
  restart("zigbee2mqtt-2");
  const std::string status = "zigbee2mqtt/bridge/state";
  snapshot("zigbee2mqtt/hall", R"({"smoke":false})");
  b.deliver(status, "online");
  b.deliver(status, "");
  EXPECT_EQ(after(60), Events{}) << "it runs";
  for (const int dead_s : {60, 0}) {
    b.deliver(status, "offline");
    after(dead_s);
    EXPECT_TRUE(b.intake->hub_has_spoken(status));
    b.deliver(status, "");
    EXPECT_EQ(after(), (Events{R"(zigbee2mqtt/online {"online":false,"hub":false})",
                               R"(hall/online {"online":false,"via":"zigbee2mqtt"})"}));
    restart("zigbee2mqtt-2");
    EXPECT_EQ(after(60), Events{});
    EXPECT_FALSE(b.intake->hub_down_since() || b.intake->hub_has_spoken(status));
    b.deliver(status, "online");
    EXPECT_THAT(after(), ::testing::Contains(R"(hall/online {"online":true,"via":"zigbee2mqtt"})"));
  }
}

TEST_F(Hubs, WithdrawingTheAnnouncementsOfADeadHubRevivesNoDetector) {
  announce("binary_sensor/n/s", R"("dev_cla":"smoke","stat_t":"n/s","avty_t":"zwave/driver/status")");
  b.deliver("n/s", "OFF");
  b.deliver("zwave/driver/status", "offline");
  EXPECT_THAT(after(60), ::testing::Contains(R"(n/online {"online":false,"via":"zwave"})"));
  b.deliver("homeassistant/binary_sensor/n/s/config", "");
  EXPECT_EQ(after(), Events{R"(zwave/online {"online":false,"hub":false})"});
}

TEST_F(Hubs, AStaleOfflineOfAHubThatGoesOnLoggingIsNoDeath) {
  restart("zigbee2mqtt-2");
  snapshot("zigbee2mqtt/bridge/state", "offline");
  after(5);
  b.deliver("zigbee2mqtt/bridge/logging", "{}");
  EXPECT_EQ(after(60), Events{});
}

TEST_F(Hubs, ADeathOrReturnThatAFullStreamEvictsIsStoredAgain) {
  config.streams["zigbee"].bytes_max = 16 << 10;
  restart("zigbee2mqtt-2");
  for (const char* word : {"offline", "online"}) {
    b.deliver("zigbee2mqtt/bridge/state", word);
    const Events report = after(60);
    ASSERT_EQ(report.size(), 1U);
    for (int i = 0; i < 400; ++i) b.deliver("zigbee2mqtt/plug", fmt::format(R"({{"state":"{}"}})", i));
    after();
    restart("zigbee2mqtt-2");
    EXPECT_EQ(after(100), report);
    EXPECT_EQ(after(100), Events{});
  }
}

TEST_F(Hubs, ADetectorIsKnownFromAStateThatWasRetainedBeforeAnUpgrade) {
  for (const char* mapping :
       {"[[topic]]\npattern = 'zigbee2mqtt/{device}'\n[[topic.event]]\nstream = 'a'", "zigbee2mqtt-2"}) {
    restart(mapping);
    snapshot("zigbee2mqtt/hall", R"({"smoke":false})");
  }
  EXPECT_EQ(after(), Events{});
  b.deliver("zigbee2mqtt/bridge/state", "offline");
  EXPECT_THAT(after(60), ::testing::Contains(R"(hall/online {"online":false,"via":"zigbee2mqtt"})"));
}

TEST_F(Hubs, AnEntityExpiresOnceAndNoOldSnapshotRevivesIt) {
  announce("binary_sensor/n/s", R"("dev_cla":"smoke","stat_t":"n/s","exp_aft":"100")");
  snapshot("n/s", "OFF");
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 3; ++i) {
      b.deliver("n/s", "OFF");
      EXPECT_EQ(after(60), Events{R"(n/s {"smoke":false})"});
    }
    EXPECT_EQ(after(60), Events{R"(n/s {"state":"unavailable","online":false})"});
    restart();
    snapshot("n/s", "OFF");
    EXPECT_EQ(after(200), Events{});
  }
}

TEST_F(Hubs, SeveralTopicsOfAvailabilityCountAsTheirModeSays) {
  const std::pair<std::string, std::string> modes[] = {{"any", ".-+..."}, {"all", "-..+-."}, {"latest", "--++-+"}};
  for (const auto& [mode, expected] : modes) {
    announce("sensor/" + mode,
             fmt::format(R"("~":"{0}","stat_t":"~/s","avty_mode":"{0}","avty":[{{"t":"~/a"}},{{"t":"~/b"}}])", mode));
    std::string told;
    for (const std::string_view said : {"a offline", "b offline", "a online", "b online", "a offline", "b online"}) {
      b.deliver(mode + '/' + said[0], std::string(said.substr(2)));
      const Events events = after();
      told += events.empty() ? '.' : events[0].ends_with("true}") ? '+' : '-';
    }
    EXPECT_EQ(told, expected) << mode;
  }
}

TEST_F(Hubs, ADetectorThatEitherOfTwoHubsHearsOutlivesOne) {
  announce("binary_sensor/n/s", R"("dev_cla":"smoke","stat_t":"n/s","avty_mode":"any",)"
                                R"("avty":[{"t":"a/bridge/state"},{"t":"b/bridge/state"}])");
  b.deliver("n/s", "OFF");
  after();
  b.deliver("a/bridge/state", "offline");
  EXPECT_EQ(after(60), Events{R"(a/online {"online":false,"hub":true})"});
  b.deliver("b/bridge/state", "offline");
  EXPECT_THAT(after(60), ::testing::Contains(R"(n/online {"online":false})"));
}

TEST_F(Hubs, AStateThatLooksLikeASecretIsHiddenUnlessItsSensorSaysWhatItMeasures) {
  announce("sensor/note", R"("stat_t":"x")");
  for (const std::string state :
       {"4711", "0815#", "hunter2", "eyJhbGciOiJIUzI1NiJ9.e30", "password=abc", "52.370216"}) {
    b.deliver("x", state);
    stream("sensor/memo", {"state " + state});
    EXPECT_EQ(after(), (Events{R"(sensor.note {"state":"hidden"})", R"(sensor.memo {"state":"hidden"})"})) << state;
  }
  for (const char* state : {"255", "21.5625", "key pressed", "2026-01-02T03:04:05", "button_1_single"}) {
    b.deliver("x", state);
    EXPECT_THAT(after(), ::testing::ElementsAre(::testing::HasSubstr(state)));
  }
  announce("sensor/pulses", R"("stat_t":"y","stat_cla":"total_increasing")");
  announce("sensor/fan", R"("stat_t":"y","unit_of_meas":"rpm")");
  announce("sensor/boot_count", R"("stat_t":"y")");
  b.deliver("y", "4711");
  stream("sensor/visitors", {"state 4711", R"(state_class "total")"});
  EXPECT_THAT(after(), ::testing::AllOf(::testing::SizeIs(4), ::testing::Each(::testing::HasSubstr("4711"))));
}

TEST_F(Hubs, NeitherAQuietHubNorTheTopicsOfAnotherInputShowAWrongMapping) {
  for (const auto& [mapping, topic] :
       {std::pair{"zigbee2mqtt-2", "zigbee2mqtt/bridge/state"}, {"homeassistant", "homeassistant/sensor/a/state"}}) {
    restart(mapping);
    b.intake->overlook([](std::string_view name) { return name.starts_with("tele/"); });
    b.intake->seen("tele/plug/LWT");
    after(100);
    EXPECT_EQ(b.intake->trouble(), "");
    b.intake->seen("other");
    EXPECT_NE(b.intake->trouble(), "");
    snapshot(topic, "online");
    EXPECT_EQ(b.intake->trouble(), "");
  }
}

TEST_F(Hubs, TheSiteReportsDetectorsThatItsMappingCannotRead) {
  restart("esphome-2");
  announce("binary_sensor/a", R"("dev_cla":"smoke","stat_t":"a","val_tpl":"{{ value_json.n > 0 }}")");
  announce("binary_sensor/b", R"("dev_cla":"heat","stat_t":"b")");
  EXPECT_THAT(mapping_notes(*b.intake),
              ::testing::Contains(::testing::ContainsRegex("no alarm.*sensor/a/.*sensor/b/")));
  for (const char* path : {"binary_sensor/a", "binary_sensor/b"}) announce(path, R"("dev_cla":"smoke","stat_t":"a")");
  EXPECT_EQ(mapping_notes(*b.intake), Events{});
  restart("zigbee2mqtt-2");
  b.deliver("zigbee2mqtt/bridge/devices", R"([{"friendly_name":"a")");
  EXPECT_THAT(mapping_notes(*b.intake), ::testing::Contains(::testing::HasSubstr("bridge/devices is too long")));
}

}  // namespace
}  // namespace edgelog::agent
