#include "common/fleet/declaration.h"

#include <gtest/gtest.h>

#include <set>

#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

TEST(Declaration, IsStoredAsDocumented) {
  constexpr std::string_view stored =
      R"({"v":1,"topic_id":"01000000000000000000000000000000","handovers_id":"000000000000000000000000000000ff",)"
      R"("wait_ms":43200000,"since_ms":1798500000000,"end_epoch":2,"end_offset":9,"again":true})";
  Declaration declaration{.wait = seconds(43'200),
                          .since = WallMillis{1'798'500'000'000},
                          .end = {LeaderEpoch{2}, Offset{9}},
                          .again = true};
  declaration.topic_id.front() = std::byte{1};
  declaration.handovers_id.back() = std::byte{0xff};
  EXPECT_EQ(encode(declaration), stored);
  EXPECT_EQ(decode_declaration(stored), declaration);
  declaration.wait = seconds(8 * 86'400);
  EXPECT_FALSE(decode_declaration(encode(declaration)));
  for (const char* other : {"", "{}", R"({"v":2})"}) EXPECT_FALSE(decode_declaration(other));
}

TEST(Declaration, TheSecretIsStoredAsDocumented) {
  EXPECT_EQ(encode_command_secret("\x01\xff"), R"({"v":1,"secret":"01ff"})");
  EXPECT_EQ(decode_command_secret(R"({"v":1,"secret":"01ff"})"), "\x01\xff");
  for (const char* other : {"", R"({"v":1,"secret":"x"})", R"({"v":2,"secret":"01"})"})
    EXPECT_EQ(decode_command_secret(other), "");
}

TEST(Declaration, NamesNoTopicOfOurOwn) {
  EXPECT_EQ(declared_topic(declaration_key("setpoints")), "setpoints");
  for (const char* key : {"commands/edgelog.fleet", "commands/", "report/ams"}) EXPECT_FALSE(declared_topic(key));
}

std::optional<std::string> command_with(std::string_view value, const std::set<std::string_view>& headers) {
  return command_in(value, [&](std::string_view name) { return headers.contains(name); });
}

TEST(CommandRecord, OfAQueryIsItsFirstFinalResultWithoutTheWindow) {
  constexpr std::string_view result = R"({"window_start_ms":5,"window_end_ms":9,"t":18.0})";
  EXPECT_EQ(command_with(result, {"edgelog.query"}), R"({"t":18.0})");
  EXPECT_EQ(command_with(result, {}), result);
  for (const char* header : {"edgelog.again", "edgelog.refill", "edgelog.correction", "edgelog.replaces"})
    EXPECT_FALSE(command_with(result, {"edgelog.query", header})) << header;
  EXPECT_FALSE(command_with(R"({"t":18})", {"edgelog.again"}));
  EXPECT_FALSE(command_with(R"({"window_start_ms":5,"retracted":true})", {"edgelog.query"}));
  const std::set<std::string_view> early{"edgelog.query", "edgelog.early", "edgelog.replaces"};
  EXPECT_FALSE(command_with(R"({"window_start_ms":5,"t":18,"final":false})", early));
  EXPECT_EQ(command_with(R"({"window_start_ms":5,"t":18,"final":true})", early), R"({"t":18})");
}

TEST(CommandRecord, HasItsDeviceBehindTheLastSlash) {
  EXPECT_EQ(site_of_command("campus/b/office"), "campus/b");
  EXPECT_EQ(command_fault("campus/b/office", "{}"), "");
  EXPECT_EQ(command_fault("ams/office", std::string(2049, ' ')), "expected a value of at most 2048 bytes, got 2049");
}

TEST(CommandRecord, ASiteCannotSpeakForAnotherOrForTheServer) {
  const ProducerId site = uplink::make_producer_id("ams", 7);
  EXPECT_TRUE(is_said_by({.id = {}, .agent = "ams"}, site));
  EXPECT_FALSE(is_said_by({.id = {}, .agent = "rtm"}, site));
  EXPECT_FALSE(is_said_by({}, site));
  EXPECT_TRUE(is_said_by({}, no_producer));
}

}  // namespace
}  // namespace edgelog::fleet
