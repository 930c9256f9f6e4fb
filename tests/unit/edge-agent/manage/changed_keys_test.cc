#include "edge-agent/manage/changed_keys.h"

#include <gmock/gmock.h>

#include <filesystem>

#include "common/fleet/records.h"
#include "common/io/files.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

class KeysOfASite : public testing::Test {
 protected:
  KeysOfASite() { EXPECT_NE(::mkdtemp(data.data()), nullptr); }
  ~KeysOfASite() override { std::filesystem::remove_all(data); }

  void leave_log() const { EXPECT_TRUE(io::replace_file(data + "/agent.db", "")); }
  // Starts an agent with this [[input]], and returns its problem.
  std::string start(const std::string& input, const upgrade::Launch& launch = {}) const {
    AgentConfig config;
    config::Settings settings({"edgelog-agent", "Takes events.", {}});
    describe_settings(settings, config);
    EXPECT_TRUE(settings.read(*config::Document::from_text("id = 'a'\n[[input]]\n" + input, "agent.toml"), {}));
    ChangedKeys keys;
    if (const Status started = keys.start(data, config.inputs, launch); !started)
      return "ends: " + started.error().what;
    leave_log();
    return keys.problem();
  }

  std::string data = testing::TempDir() + "edgelog-keys-XXXXXX";
};

TEST_F(KeysOfASite, ANewSiteMayUseAnyName) {
  EXPECT_EQ(start("mapping = 'shelly'"), "");
  EXPECT_EQ(start("mapping = 'shelly'"), "");
  EXPECT_EQ(start(""), "");
}

TEST_F(KeysOfASite, AnOlderLogHasAProblemUntilTheSettingIsChanged) {
  leave_log();
  for (int run = 0; run < 2; ++run) EXPECT_THAT(start(""), testing::HasSubstr("without `mapping` gives other keys"));
  EXPECT_EQ(start("mapping = 'plain-json'"), "");
  EXPECT_EQ(start(""), "");
}

TEST_F(KeysOfASite, AnHttpInputHasAlwaysHadJson) {
  leave_log();
  EXPECT_EQ(start("kind = 'http'\nlisten = '127.0.0.1:8080'"), "");
}

TEST_F(KeysOfASite, ATrialEndsOnlyIfTheFormerVersionMadeOtherEvents) {
  const auto trial_after = [](const char* version) {
    return upgrade::Launch{.role = upgrade::Role::trial, .kept = {version, 1}};
  };
  EXPECT_EQ(start("mapping = 'shelly'"), "");
  EXPECT_THAT(start("mapping = 'shelly'", trial_after("0.9.1")), testing::StartsWith("ends: input mqtt: mapping ="));
  EXPECT_EQ(start("mapping = 'shelly-2'", trial_after("0.9.1")), "");
  EXPECT_EQ(start("mapping = 'shelly'", trial_after("0.10.0")), "");
}

TEST_F(KeysOfASite, APackagesFileCountsAsItsNameOnceAnUpgradeHasReplacedOrRemovedIt) {
  const std::string folder = data + "/edgelog/mappings";
  ASSERT_TRUE(io::make_folder(folder));
  ASSERT_TRUE(io::replace_file(folder + "/shelly.toml", *find_shipped_mapping("shelly")));
  leave_log();
  EXPECT_THAT(start("mapping = '" + folder + "/shelly.toml'"), testing::HasSubstr("gives other keys"));
  EXPECT_EQ(start("mapping = '" + folder + "/shelly-2.toml'"), "");
}

TEST(ReportedMappings, AsManyAsFitFollowTheProblems) {
  fleet::Report report{.run = "r", .mappings = {{"site", "shelly"}, {"a\"b", "own (a file)"}}};
  EXPECT_EQ(fleet::decode_report(fleet::encode(report)), report);
  for (int i = 0; i < 200; ++i) report.mappings[std::to_string(i)] = std::string(60, 'x');
  report.problems = {{"keys", "changed"}};
  const auto cut = fleet::decode_report(fleet::encode(report));
  ASSERT_TRUE(cut);
  EXPECT_EQ(cut->problems, report.problems);
  EXPECT_GT(cut->mappings.size(), 100U);
}

}  // namespace
}  // namespace edgelog::agent
