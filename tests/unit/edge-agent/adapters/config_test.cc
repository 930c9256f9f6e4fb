// What an agent's configuration may not say, and that the complaint names the key.
#include <gtest/gtest.h>

#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

// Reads it; what is complained of, or nothing.
std::string read(const std::string& text, AgentConfig& config) {
  const auto document = config::Document::from_text("id = \"edge-1\"\n" + text, "agent.toml");
  EXPECT_TRUE(document);
  config::Settings settings({"edgelog-agent", "Takes events.", {}});
  describe_settings(settings, config);
  const auto status = settings.read(*document, {});
  return status ? "" : status.error().what;
}
std::string complaint(const std::string& text) {
  AgentConfig config;
  return read(text, config);
}

TEST(AgentConfig, ALogsBoundThatLeavesNoRoomBesideTheWalIsRaised) {
  const std::pair<std::int64_t, std::int64_t> bounds[] = {
      {1 << 20, 64 << 20}, {8 << 20, 64 << 20}, {65 << 20, 65 << 20}};
  for (const auto& [set, taken] : bounds) {
    AgentConfig config;
    EXPECT_EQ(read("log_bytes_max = " + std::to_string(set) + "\n", config), "");
    EXPECT_EQ(config.core.log_bytes_max, taken);
  }
  EXPECT_NE(complaint("log_bytes_max = -1\n").find("log_bytes_max"), std::string::npos);
}

TEST(AgentConfig, AnInputWithoutAServerIsNeverOpenWithoutLogins) {
  const std::string proxy = "[[input]]\nkind = 'mqtt-proxy'\nlisten = '0.0.0.0:1883'\n",
                    alone = proxy + "server = 'none'\n";
  AgentConfig config;
  ASSERT_EQ(read(alone + "users_file = '/dev/null'", config), "");
  EXPECT_TRUE(config.inputs[0].answers_itself);
  for (const std::string& wrong : {alone, alone + "users_file = ''", alone + "users_file = '/nowhere/users'",
                                   proxy + "server = 'hub:1883'\nusers_file = '/dev/null'"})
    EXPECT_NE(complaint(wrong).find("input[0].users_file: expected"), std::string::npos) << complaint(wrong);
  const std::string misplaced = complaint(alone + "users_file = '/dev/null'\npassword = 'hunter2'");
  EXPECT_NE(misplaced.find("password is for the connection to a server"), std::string::npos);
  EXPECT_EQ(misplaced.find("hunter2"), std::string::npos);
}

TEST(AgentConfig, FlashIsFoundOutUnlessItIsTrueOrFalse) {
  for (const auto& [text, expected] : {std::pair{"", "auto"}, {"flash = true", "true"}, {"flash = false", "false"}}) {
    AgentConfig config;
    EXPECT_EQ(read(text, config), "");
    EXPECT_EQ(config.flash, expected);
  }
  EXPECT_NE(complaint("flash = 1").find("flash"), std::string::npos);
}

TEST(AgentConfig, TheKeepAliveCoversTheTransferOfTheLargestMessage) {
  for (const auto& [text, expected] : {std::pair{"", 150},
                                       {"link = 'metered'", 230},
                                       {"message_bytes_max = '12MiB'", 201},
                                       {"uplink.keep_alive = '10m'", 600}}) {
    AgentConfig config;
    EXPECT_EQ(read(text, config), "");
    EXPECT_EQ(config.uplink_keep_alive, seconds(expected)) << text;
  }
}

TEST(AgentConfig, OnAMeteredLinkReadingsLingerAndDoorsGoAtOnce) {
  AgentConfig config;
  ASSERT_EQ(read("link = 'metered'\n[stream.doors]\npriority = 1\n[stream.energy]\npriority = 2\n"
                 "[stream.motion]\nlinger = '0s'\n[stream.locks]\nlinger = '2s'\n",
                 config),
            "");
  const auto& streams = config.core.streams;
  EXPECT_EQ(config.core.pulse, seconds(3600));
  EXPECT_EQ(config.core.defaults.linger, seconds(300));
  EXPECT_EQ(streams.at("energy").linger, seconds(300));
  EXPECT_EQ(streams.at("locks").linger, seconds(2));
  for (const char* with_alarms : {"zigbee", "shelly", "homeassistant", "hikvision"})
    EXPECT_EQ(streams.at(with_alarms).linger, until_answered) << with_alarms;
  for (const char* name : {"doors", "alarms", "motion"}) EXPECT_EQ(streams.at(name).linger, until_answered) << name;
  EXPECT_EQ(streams.at("alarms").when_full, WhenFull::block);
}

TEST(AgentConfig, AFullStreamBlocksByDefaultUnlessAllInputsAreSockets) {
  const std::string socket = "[[input]]\nkind = 'socket'\npath = 'agent.sock'\n";
  const std::string proxy = "[[input]]\nkind = 'mqtt-proxy'\nlisten = '127.0.0.1:1'\nserver = '127.0.0.1:2'\n";
  const std::pair<std::string, WhenFull> usual[] = {{"", WhenFull::block},
                                                    {"[[input]]\nkind = 'mqtt'\n", WhenFull::block},
                                                    {proxy, WhenFull::block},
                                                    {socket, WhenFull::drop_oldest},
                                                    {socket + proxy, WhenFull::block},
                                                    {"stdin = 'json'\n" + socket, WhenFull::block}};
  for (const auto& [input, expected] : usual) {
    AgentConfig config;
    EXPECT_EQ(read(input + "[stream.doors]\nwhen_full = 'drop-newest'\n[stream.climate]\npriority = 1\n", config), "");
    EXPECT_EQ(config.core.defaults.when_full, expected) << input;
    EXPECT_EQ(config.core.streams.at("climate").when_full, expected) << input;
    EXPECT_EQ(config.core.streams.at("doors").when_full, WhenFull::drop_newest);
  }
}

// Each of these was accepted, and then refused or lost every message.
TEST(AgentConfig, WhatCanNeverWorkIsRefusedByItsKey) {
  const auto refused = [](const std::string& text, std::string_view expected) {
    const std::string said = complaint(text);
    EXPECT_NE(said.find(expected), std::string::npos) << text << "\n" << said;
  };
  refused("[[input]]\nkind = 'socket'\npath = '/run/a.sock'\nmapping = 'zigbee2mqtt'\n",
          "mapping: expected one with a rule for the topic 'line'");
  refused("[[input]]\nkind = 'socket'\npath = '/" + std::string(107, 'x') + "'\n", "path: expected at most 107 bytes");
  refused("[[input]]\nkind = 'stdin'\n[[input]]\nkind = 'stdin'\nname = 'b'\n", "kind: expected one input at most");
  refused("stdin = 'nordwijk'\n", "stdin: expected one with a rule for the topic 'line'");
  refused("[[input]]\nhost = ''\n", "host: expected the host");
  refused("[[input]]\nmapping = 'zigbee'\n", "zigbee2mqtt, or the path of a file, got \"zigbee\"");
  refused(
      "[[input]]\nmapping = 'zigbee2mqtt'\nfilters = ['z2m/#']\n",
      "filters: expected filters for topics that the mapping 'zigbee2mqtt' has rules for (zigbee2mqtt/#), not 'z2m/#'");
  refused("[[input]]\ntime_zone = 'Europe/Atlantis'\n",
          "time_zone: expected a time zone such as \"Europe/Amsterdam\", not 'Europe/Atlantis'");
}

TEST(AgentConfig, WhatCanWorkIsAccepted) {
  EXPECT_EQ(complaint("[[input]]\nmapping = 'zigbee2mqtt'\nfilters = ['zigbee2mqtt/+/kitchen', '#']\n"), "");
  EXPECT_EQ(complaint("[[input]]\nmapping = 'tasmota'\ntime_zone = 'Europe/Amsterdam'\n"), "");
  EXPECT_EQ(complaint("stdin = 'plain-json'\n"), "");
  for (const ShippedMapping& shipped : shipped_mappings())
    EXPECT_EQ(complaint("[[input]]\nmapping = '" + std::string(shipped.name) + "'\n"), "");
}

}  // namespace
}  // namespace edgelog::agent
