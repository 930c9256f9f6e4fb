#include "common/uplink/commands.h"

#include <gtest/gtest.h>

#include "common/uplink/documents.h"

namespace edgelog::uplink {
namespace {

using namespace std::string_view_literals;

CommandOffer one_command() {
  const Command command{{WallMillis{5}, LeaderEpoch{6}, Offset{7}}, WallMillis{8}, 9, false, true, false, "d", "{}"};
  return {RunId{1}, Instant{2}, 3, "t", OfferState::open, 4, {command}};
}

TEST(CommandMessages, APollHasTheDocumentedBytesAndIsNothingElse) {
  const CommandPoll poll{RunId{1}, Instant{2}, "s", "t", {WallMillis{3}, LeaderEpoch{4}, Offset{5}}};
  const Buffer bytes = encode(poll);
  EXPECT_EQ(as_text(bytes), "\x22\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\1s\0\1t\0\0\0\0\0\0\0\3\0\0\0\4\0\0\0\0\0\0\0\5"sv);
  EXPECT_EQ(command_poll_in(bytes), poll);
  Heartbeat heartbeat;
  EXPECT_FALSE(decode(bytes, heartbeat) || document_in(bytes) || command_offer_in(bytes));
}

TEST(CommandMessages, AnOfferMayGrowButNotBeCut) {
  Buffer bytes = encode(one_command());
  EXPECT_EQ(bytes.front(), std::byte{35});
  for (std::size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(command_offer_in(Bytes(bytes).first(size)));
  bytes.push_back(std::byte{1});
  EXPECT_EQ(command_offer_in(bytes), one_command());
}

TEST(CommandMessages, AnOfferBeyondALimitIsNone) {
  std::vector<CommandOffer> offers(5, one_command());
  offers[0].commands[0].value.resize(command_bytes_max + 1);
  offers[1].commands[0].correlation = {"edgelog.origin", "x"};
  offers[2].commands.resize(offer_commands_max + 1);
  offers[3].held_ms = -1;
  offers[4].topic = "a/b";
  for (const CommandOffer& offer : offers) EXPECT_FALSE(command_offer_in(encode(offer)));
}

TEST(CommandMessages, CorrelationHeadersAreKnownInTheirUsualSpellings) {
  for (const char* name :
       {"correlation", "correlation-id", "correlation_id", "kafka_correlationId", "X-Correlation-ID"})
    EXPECT_TRUE(is_correlation(name, "7")) << name;
  EXPECT_FALSE(is_correlation("id", "7"));
  EXPECT_FALSE(is_correlation("correlation", std::string(correlation_bytes_max + 1, 'x')));
}

}  // namespace
}  // namespace edgelog::uplink
