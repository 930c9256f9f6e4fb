#include <gmock/gmock.h>

#include "edge-agent/adapters/inputs/session_notes.h"
#include "edge-agent/mapping/mapping_file.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"
#include "tests/unit/edge-agent/adapters/log_bench.h"

namespace edgelog::agent {
namespace {

using testing::ElementsAre;

constexpr const char* former_rules = R"([[topic]]
pattern = "d/{device}/set"
ignore = true
[[topic]]
pattern = "d/{device}"
[[topic.event]]
stream = "doors"
)";

class TrialTest : public testing::Test {
 protected:
  void begin(std::vector<std::string> filters = {}) {
    const auto document = config::Document::from_text(R"(mapping = 1
name = "tried"
[[topic]]
pattern = "d/{device}"
[[topic.event]]
stream = "doors"
value.b = { field = "a", kind = "number" }
)",
                                                      "tried.toml");
    bench.intake->begin_trial(std::make_shared<const Mapping>(*read_mapping(*document)), std::move(filters));
  }
  Bench bench{former_rules};
};

TEST_F(TrialTest, TheFormerMappingStoresWhatTheNewOneFailsOn) {
  begin();
  for (const char* payload : {R"({"a":1})", R"({"a":"x"})", R"({"a":3})"}) bench.deliver("d/1", payload);
  EXPECT_THAT(bench.stored(), ElementsAre(R"(site-a/1 {"b":1})", R"(site-a/1 {"a":"x"})", R"(site-a/1 {"a":3})"));
  EXPECT_THAT(bench.intake->trial_result().failure, testing::StartsWith("mapping refuses d/1"));
  bench.intake->end_trial(false);
  EXPECT_EQ(bench.intake->mapping().name, "test");
}

TEST_F(TrialTest, WhatTheFormerOneIgnoredOrRefusedIsNoFailure) {
  begin();
  bench.deliver("d/1/set", R"({"pin":1234})");
  EXPECT_THAT(bench.stored(), testing::IsEmpty());
  bench.deliver("d/1", "{broken");
  EXPECT_EQ(bench.stored().size(), 1U);
  EXPECT_EQ(bench.intake->trial_result().failure, "");
  bench.intake->end_trial(true);
  bench.deliver("d/1/set", R"({"pin":1234})");  // it was on its way
  bench.deliver("d/1", R"({"a":1})");
  EXPECT_THAT(bench.stored(), ElementsAre(R"(site-a/1 {"b":1})"));
}

TEST_F(TrialTest, FiltersCannotDropATopicInSilence) {
  begin({"d/1"});
  bench.deliver("d/2", R"({"a":1})");
  EXPECT_THAT(bench.stored(), ElementsAre(R"(site-a/2 {"a":1})"));
  EXPECT_THAT(bench.intake->trial_result().failure, testing::StartsWith("filters leave out d/2"));
}

std::shared_ptr<const Mapping> mapping_of(const std::string& rules) {
  const auto document = config::Document::from_text("mapping = 1\nname = 'tried'\n" + rules, "tried.toml");
  return std::make_shared<const Mapping>(*read_mapping(*document));
}

TEST(Trial, AMappingCannotUseUpTheSitesStreams) {
  Config config;
  config.streams_max = 16;
  Bench bench(former_rules, config);
  bench.intake->begin_trial(
      mapping_of("[[topic]]\npattern = 'd/{device}'\n[[topic.event]]\nstream = 's{topic.device}'"), {});
  for (int device = 0; device < 30; ++device) bench.deliver("d/" + std::to_string(device), R"({"a":1})");
  EXPECT_THAT(bench.stored(), testing::AllOf(testing::SizeIs(30), testing::Each(testing::EndsWith(R"( {"a":1})"))));
  EXPECT_THAT(bench.intake->trial_result().failure, testing::EndsWith("cannot be stored: too many streams"));
}

TEST(Recent, NothingIsKeptThatTheRunningMappingHides) {
  const std::string rule = "[[topic]]\npattern = 'd/{device}'\n", event = "[[topic.event]]\nstream = 'doors'\n";
  RecentMessages recent(64 << 10);
  recent.add(*mapping_of("secrets = ['pin']\n" + rule + "columns = ['door', 'pin']\n" + event), "d/1",
             {as_bytes(std::string_view("front,1234"))});
  EXPECT_TRUE(recent.all().empty());
  for (const char* topic : {"d/1", "d/set"})
    recent.add(*mapping_of(rule + event), topic, {as_bytes(std::string_view(R"({"a":1,"pin":1234})"))});
  recent.sift(*mapping_of("secrets = ['pin']\n[[topic]]\npattern = 'd/set'\nignore = true\n" + rule + event));
  ASSERT_EQ(recent.all().size(), 1U);
  EXPECT_EQ(recent.all().front().payload, R"({"a":1})");
}

TEST(Renaming, AnInputIsKnownAgainByItsPlace) {
  const Folder folder;
  const std::string path = folder.path + "/sessions.json";
  SessionNotes(path).put("a", {"hub:1883", {"a/#"}, {}});
  SessionNotes(path).put("b", {"hub:1883", {"b/#"}, {}});
  const auto identify = [&](const std::vector<SessionNotes::Place>& inputs) {
    return SessionNotes(path).identify(inputs);
  };
  EXPECT_THAT(identify({{"y", "hub:1883", {"b/+"}}, {"x", "hub:1883", {"a/#"}}, {"web", "http :80"}}),
              ElementsAre("b", "a", "web"));
  EXPECT_THAT(identify({{"a", "hub:1883", {"c/#"}}, {"x", "hub:1883", {"a/#"}}, {"www", "http :80"}}),
              ElementsAre("a-2", "a", "web"));
  EXPECT_THAT(identify({{"y", "other:1883", {"b/#"}}}), ElementsAre("b"));
}

}  // namespace
}  // namespace edgelog::agent
