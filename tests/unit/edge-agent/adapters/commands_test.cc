// Commands around the dispatcher: the tables of the agent's file, and the real log.
#include <gmock/gmock.h>

#include "edge-agent/adapters/site_commands.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

const std::string command_input = "[[input]]\nname = 'site'\n";
const std::string command_table =
    "[[command]]\ntopic = 't'\ndevices = ['*']\npublish = 'z/{device}/set'\nfields.n = { min = 0, max = 9.5 }\n";

std::string command_complaint(const std::string& text, AgentConfig& config) {
  const auto document = config::Document::from_text("id = 'edge-1'\n" + text, "agent.toml");
  if (!document) return document.error().what;
  config::Settings settings({"edgelog-agent", "Takes events.", {}});
  describe_settings(settings, config);
  const auto status = settings.read(*document, {});
  return status ? "" : status.error().what;
}

TEST(CommandTables, TakeTheOnlyMqttInputAndSendOutcomesAtOnce) {
  AgentConfig config;
  ASSERT_EQ(command_complaint("link = 'metered'\n" + command_input + command_table, config), "");
  EXPECT_EQ(config.command_rules.at(0).input, "site");
  EXPECT_EQ(config.command_rules.at(0).expires, seconds(60));
  EXPECT_EQ(config.core.streams.at("edgelog.outcomes").linger, until_answered);
}

TEST(CommandTables, MistakesAreNamedByTheirKey) {
  const auto changed = [](std::string_view from, std::string_view to) {
    std::string text = command_input + command_table;
    return text.replace(text.find(from), from.size(), to);
  };
  const std::pair<std::string, const char*> mistakes[] = {
      {command_table, "command[0].input"},
      {command_input + "[[input]]\nname = 'b'\nport = 1884\n" + command_table, "site or b"},
      {command_input + command_table + "logins = ['a']", "command[0].logins"},
      {command_input + command_table + "expires = '1s'", "command[0].expires"},
      {command_input + command_table + "payload = 'ON'", "a place for {n}"},
      {command_input + command_table + "payload = '{m}'", "command[0].payload"},
      {command_input + command_table + "online = 'z/#'", "command[0].online"},
      {changed("'t'", "'edgelog.gaps'"), "command[0].topic"},
      {changed("['*']", "['ams/*']"), "command[0].devices"},
      {changed("{device}", "+"), "command[0].publish"},
      {changed("{device}", "{devcie}"), "command[0].publish"},
      {changed(", max = 9.5", ""), "fields.n"},
      {changed("9.5", "-1"), "fields.n.max"},
      {changed("9.5", "9, step = 1"), "fields.n.step"},
      {changed("fields.n", "field.n"), "command[0].fields"}};
  for (const auto& [text, expected] : mistakes) {
    AgentConfig config;
    EXPECT_THAT(command_complaint(text, config), ::testing::HasSubstr(expected)) << text;
  }
}

TEST(CommandOutlets, OnlyAnErrorThatShowsThatNobodyGotTheCommandIsARefusal) {
  EXPECT_EQ(delivery_of_puback(0x00).kind, commands::Delivery::Kind::acknowledged);
  EXPECT_EQ(delivery_of_puback(0x10).kind, commands::Delivery::Kind::unheard);
  EXPECT_EQ(delivery_of_puback(0x87).kind, commands::Delivery::Kind::refused);
  EXPECT_EQ(delivery_of_puback(0x97).kind, commands::Delivery::Kind::unconfirmed);
}

class SilentOutlet : public CommandOutlet {
 public:
  explicit SilentOutlet(int& publishes) : publishes_(publishes) {}
  std::string obstacle(const commands::Publication&) const override { return {}; }
  void publish(std::uint64_t, const commands::Publication&, Duration) override { ++publishes_; }

 private:
  int& publishes_;
};

TEST(SiteCommands, ACrashAfterThePublishLeavesOneUnknownOutcomeInTheLog) {
  AgentConfig config;
  ASSERT_EQ(command_complaint(command_input + command_table, config), "");
  Bench bench("json", config.core);
  int publishes = 0;
  std::vector<std::string> events;
  for (std::uint64_t run = 1; run <= 3; ++run) {
    const InputRows rows = bench.log->store->read_all()->of_inputs;
    bench.open("json", config.core, true, run);
    SiteCommands site({"edge-1", "ams", config.command_rules}, rows, run,
                      {*bench.driver, [](Instant) {},
                       [&](const auto&, const auto&) { return std::make_unique<SilentOutlet>(publishes); }});
    bench.uplink.sent.clear();
    site.tick();
    const auto poll = uplink::command_poll_in(bench.uplink.sent.at(0).payload);
    ASSERT_TRUE(poll);
    const uplink::Command command{
        .position = {WallMillis{1}, LeaderEpoch{1}, Offset{0}}, .device = "d", .value = R"({"n":1})"};
    const uplink::CommandOffer offer{poll->run, poll->asked_at, 0, "t", {}, 60'000, {command}};
    EXPECT_TRUE(bench.driver->uplink_message(uplink::encode(offer)));
    EXPECT_EQ(publishes, run == 1 ? 0 : 1);
    std::ranges::copy(bench.stored(), std::back_inserter(events));
    EXPECT_EQ(publishes, 1);
  }
  EXPECT_THAT(events, ::testing::ElementsAre(::testing::StartsWith(R"(ams/d {"outcome":"unknown")")));
}

}  // namespace
}  // namespace edgelog::agent
