#include "gateway/bridge/outcome_check.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/record/builder.h"
#include "common/uplink/names.h"
#include "gateway/core/proof.h"

namespace edgelog::gateway {
namespace {

// The agent box was offered one command of the site ams.
class OutcomeCheckTest : public ::testing::Test {
 protected:
  struct Said {
    std::optional<std::string> key, value;
    std::vector<std::pair<std::string, std::string>> headers;
  };

  bool passes(const std::vector<Said>& all, std::string_view agent = "box", ProducerEpoch epoch = uplink::event_epoch) {
    const auto bytes_of = [](const std::optional<std::string>& text) {
      return text ? std::optional(as_bytes(*text)) : std::nullopt;
    };
    record::BatchBuilder builder;
    for (const Said& one : all) {
      std::vector<record::HeaderView> headers;
      for (const auto& [name, value] : one.headers) headers.push_back({name, as_bytes(value)});
      builder.append(5, bytes_of(one.key), bytes_of(one.value), headers);
    }
    record::BatchBuilder::Finish how;
    how.producer_epoch = epoch;
    return has_only_proven_outcomes(builder.finish(how, compressor), agent, secret, scratch);
  }
  Said with(std::string_view part, std::string_view instead) const {
    Said changed = honest;
    changed.value->replace(changed.value->find(part), part.size(), instead);
    return changed;
  }

  std::string secret = "secret";
  const fleet::CommandId id{"setpoints", LeaderEpoch{2}, Offset{7}, WallMillis{9}};
  const Said honest{
      "ams/office",
      fleet::outcome_json({id, fleet::Fate::refused, "it is too hot", "box", R"({"t":99})"}),
      {{"edgelog.proof", std::to_string(proof_of(secret, {"box", "ams/office", id, {"correlation", "1"}}))},
       {"correlation", "1"},
       {"edgelog.late", ""}}};
  record::Compressor compressor;
  record::Scratch scratch;
};

TEST_F(OutcomeCheckTest, AnAgentMaySayAnythingOfWhatItWasOffered) {
  EXPECT_TRUE(passes({honest, with("refused", "published")}));
  secret = "another";
  EXPECT_FALSE(passes({honest}));
}

TEST_F(OutcomeCheckTest, AProofServesNoOtherAgentKeyCommandOrCorrelation) {
  EXPECT_FALSE(passes({honest}, "rtm"));
  EXPECT_FALSE(passes({with("box", "rtm")}, "rtm"));
  std::vector<Said> forged(5, honest);
  forged[0].key = "rtm/office";
  forged[1].headers.erase(forged[1].headers.begin());
  forged[2].headers[1].second = "2";
  forged[3].headers.emplace_back("correlation-id", "2");
  forged[4].headers.emplace_back("request", "2");
  forged.insert(forged.end(), {with("setpoints", "lights"), with(":2", ":3"), with(":7", ":8"), with(":9", ":10")});
  for (std::size_t i = 0; i < forged.size(); ++i) EXPECT_FALSE(passes({honest, forged[i]})) << i;
}

TEST_F(OutcomeCheckTest, NoReaderCanTakeItForTheServersOrForAnotherCommands) {
  for (const Said& forged :
       {with(R"("site")", R"("server")"), with(R"("agent":"box",)", ""), with(":7", R"(:7,"offset":8)"),
        with(":7", R"(:7,"Offset":8)"), with(":2", ":4294967298"), with(":7", ":7e1"), with("{", "[")})
    EXPECT_FALSE(passes({forged})) << *forged.value;
}

TEST_F(OutcomeCheckTest, AFenceCarriesNoOutcome) {
  Said fence{std::nullopt, std::nullopt, {{"edgelog.fence", "12345678"}}};
  EXPECT_TRUE(passes({fence}, "box", uplink::fence_epoch));
  EXPECT_FALSE(passes({fence}));
  fence.value = honest.value;
  EXPECT_FALSE(passes({fence}, "box", uplink::fence_epoch));
}

}  // namespace
}  // namespace edgelog::gateway
