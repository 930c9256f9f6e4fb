// The recorded house has no renamed field, so a rule on each of its fields must never be a fault.
#include <gtest/gtest.h>

#include <filesystem>

#include "common/json/writer.h"
#include "common/text/numbers.h"
#include "firmware-sim/adapters/replay.h"
#include "ops/model/object.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

struct HouseReading {
  std::string time, device, attribute, value;

  auto operator<=>(const HouseReading&) const = default;
};

// In the order of their times, and without the rows that the exports repeat.
std::set<HouseReading> read_house(const std::filesystem::path& folder) {
  firmware::ReplayConfig config;
  for (const auto& file : std::filesystem::directory_iterator(folder))
    if (file.path().extension() == ".gz") config.inputs.push_back(file.path());
  config.device_column = "name";
  std::set<HouseReading> readings;
  const auto replay = firmware::Replay::open(config);
  for (json::Reader reader; replay && (*replay)->deadline() != never; (*replay)->pop()) {
    const std::string fields = '{' + (*replay)->front().fields + '}';
    const Object row = Object::parse(reader, fields);
    readings.insert({row.text("epoch"), (*replay)->front().device, row.text("attribute"), row.text("value")});
  }
  return readings;
}

// Each device sends all of its attributes in turn under one key, which is the hardest form for the rule.
class RecordedHouse : public testing::Test, protected Watchtower {
 protected:
  // No reading meets the rule. A limit notices a missing field sooner than a flag does.
  void watch(const std::string& key, const std::string& field, bool is_number) {
    if (!watched_.emplace(key, field).second) return;
    set(is_number ? DeviceRule{key, field, DeviceRule::Test::above, "1000000000000"}
                  : DeviceRule{key, field, DeviceRule::Test::when, "", {"never"}});
    alarms->apply_changed_rules({now_ms, now_ms});
  }
  // Returns whether there is a fault afterwards.
  bool say(const std::string& key, const std::string& field, const std::string& json) {
    const std::string value = fmt::format("{{{}:{}}}", json::quoted(field), json);
    now_ms += 1000;
    alarms->add({.offset = offset_++,
                 .time_ms = now_ms,
                 .record = {.key = as_bytes(key), .value = as_bytes(value)},
                 .from_agent = true},
                {"house", 1}, sites, {now_ms, now_ms});
    return !alarms->sensing().rule_faults(sites).empty();
  }

  std::set<std::pair<std::string, std::string>> watched_;
  std::int64_t offset_ = 0;
};

TEST_F(RecordedHouse, NoFieldIsMissingUntilOneIsRenamed) {
  const char* const folder = std::getenv("EDGELOG_RECORDINGS");
  const auto recordings = std::filesystem::path(folder != nullptr ? folder : "recordings") / "nordwijk";
  if (!std::filesystem::exists(recordings)) GTEST_SKIP() << "no recordings in " << recordings;
  const std::set<HouseReading> readings = read_house(recordings);
  ASSERT_GT(readings.size(), 300'000U);
  std::string thermometer;
  for (const auto& [time, device, attribute, value] : readings) {
    const std::string key = "ams/" + device;
    const bool is_number = text::is_json_number(value);
    watch(key, attribute, is_number);
    ASSERT_FALSE(say(key, attribute, is_number ? value : json::quoted(value)))
        << time << ' ' << device << ' ' << attribute;
    if (attribute == "temperature") thermometer = key;
  }
  EXPECT_EQ(watched_.size(), 99U);

  bool has_fault = false;
  for (int i = 0; i < FieldHabit::of_limits.absences; ++i) has_fault = say(thermometer, "celsius", "21");
  EXPECT_TRUE(has_fault) << thermometer;
}

}  // namespace
}  // namespace edgelog::ops::watch
