#include "gateway/core/downloads.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

using uplink::PartState;

class DownloadsTest : public ::testing::Test {
 protected:
  struct Answer {
    std::string agent;
    PartState state;
    std::string bytes = {};
    bool operator==(const Answer&) const = default;
  };
  using Answers = std::vector<Answer>;
  static constexpr std::int32_t block = uplink::download_block_bytes;

  DownloadsTest() {
    downloads.stored("d", fleet::StoredDownload{{"d", block + 3}, "f", 1, 40});
    downloads.ordered("a1", Downloads::Ordered{"o", "d"});
  }
  void ask(const std::string& agent, std::int64_t position, std::int32_t length, const std::string& order = "o") {
    downloads.requested(now, agent, {order, position, length});
  }
  // What goes out at this instant.
  Answers serve() {
    Answers answers;
    const auto publish = [&](const std::string& agent, Bytes payload) {
      const auto part = uplink::download_part_in(payload).value();
      if (has_room) answers.push_back({agent, part.state, std::string(as_text(part.bytes))});
      return has_room;
    };
    while (const auto from = downloads.send(now, publish)) {
      ++fetches;
      if (const auto found = log.find(from->value()); log_answers && found != log.end())
        downloads.block(found->second.first, found->second.second);
      downloads.fetched(now, log_answers);
    }
    return answers;
  }

  Instant now = Instant{} + seconds(1000);
  Downloads downloads;
  std::map<std::int64_t, std::pair<std::string, std::string>> log{{40, {"d/0", std::string(block - 2, 'a') + "bc"}},
                                                                  {41, {"d/1", "def"}}};
  bool has_room = true, log_answers = true;
  int fetches = 0;
};

TEST_F(DownloadsTest, APartHasAnyLengthAndEndsWithItsBlock) {
  ask("a1", block - 3, 1000);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::sent, "abc"}}));
  ask("a1", block + 1, 1);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::sent, "e"}}));
  ask("a1", block + 3, 1);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::missing}}));
  EXPECT_EQ(downloads.send_due(), never);
}

TEST_F(DownloadsTest, TheLastQuestionOfATrialWaitsForAFreshReadOfTheLog) {
  for (const bool is_withdrawn : {false, true}) {
    for (int read = 0; read < 2; ++read) {
      ask("a1", 1, 1);
      EXPECT_EQ(serve(), Answers{});
      if (is_withdrawn && read == 1) downloads.ordered("a1", std::nullopt);
      downloads.caught_up(now);
    }
    EXPECT_EQ(serve().at(0).state, is_withdrawn ? PartState::withdrawn : PartState::sent);
  }
}

TEST_F(DownloadsTest, TenThousandSitesShareOneFetchAndALimitedRate) {
  for (int site = 0; site < 10'000; ++site) downloads.ordered("s" + std::to_string(site), Downloads::Ordered{"o", "d"});
  for (int repeat = 0; repeat < 2; ++repeat)
    for (int site = 0; site < 10'000; ++site) ask("s" + std::to_string(site), block, 3);
  const Instant began = now;
  int answered = 0;
  for (; downloads.send_due() != never; now = now + milliseconds(10))
    for (const Answer& answer : serve()) ASSERT_EQ(answer.agent, "s" + std::to_string(answered++));
  EXPECT_EQ(answered, 10'000);
  EXPECT_EQ(fetches, 1);
  EXPECT_GE(now - began, seconds(9));
}

TEST_F(DownloadsTest, AnOrderCountsAsWithdrawnOnlyOnceTheLogWasReadAgain) {
  ask("a1", 0, 1, "replaced");
  ask("a2", 0, 1);
  downloads.caught_up(now);
  EXPECT_EQ(serve(), Answers{});
  downloads.ordered("a2", Downloads::Ordered{"o", "d"});
  now = now + seconds(5);
  EXPECT_EQ(serve(), Answers{});
  downloads.caught_up(now);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::withdrawn}, {"a2", PartState::sent, "a"}}));
}

TEST_F(DownloadsTest, ALogThatDoesNotAnswerHasLostNothing) {
  log_answers = false;
  ask("a1", 0, 1);
  EXPECT_EQ(serve(), Answers{});
  log_answers = true;
  now = now + seconds(1);
  ask("a1", 0, 1);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::sent, "a"}}));
}

TEST_F(DownloadsTest, AnotherRecordAtThatOffsetIsNotSent) {
  log[40].first = "other/0";
  ask("a1", 0, 1);
  EXPECT_EQ(serve(), (Answers{{"a1", PartState::missing}}));
}

TEST_F(DownloadsTest, APartThatFindsNoRoomIsKept) {
  has_room = false;
  ask("a1", 0, 1);
  EXPECT_EQ(serve(), Answers{});
  ASSERT_GT(downloads.send_due(), now);
  now = downloads.send_due();
  has_room = true;
  EXPECT_EQ(serve().size(), 1U);
}

}  // namespace
}  // namespace edgelog::gateway
