#include "edge-agent/upgrade/delivery.h"

#include <gmock/gmock.h>

#include "edge-agent/upgrade/confirmation.h"
#include "edge-agent/upgrade/download_pace.h"

namespace edgelog::upgrade {
namespace {

Instant second_at(std::int64_t second) { return Instant{} + seconds(second); }

const Offer minute{.trial = seconds(60), .problems = {"input old", "stream blocked"}};

TEST(Delivery, AnIdleSiteDeliversOnceAGatewayHasAnswered) {
  Delivery delivery(minute, true);
  EXPECT_EQ(delivery.problem(second_at(1), {}), "no gateway has answered");
  EXPECT_EQ(delivery.problem(second_at(2), {.answered = true}), "");
  EXPECT_EQ(delivery.problem(second_at(3), {.answered = true, .problems = {{"uplink", "lost"}}}), "uplink: lost");
}

TEST(Delivery, OnlyProblemsThatTheFormerVersionHadNotCount) {
  Delivery delivery(minute, true);
  Delivery::Seen seen{true, 0, 0, {{"input old", "refused"}, {"link", "too thin"}}, {{"blocked", true, false}}};
  EXPECT_EQ(delivery.problem(second_at(1), seen), "");
  seen.problems.push_back({"input new", "refused"});
  EXPECT_EQ(delivery.problem(second_at(2), seen), "input new: refused");
  EXPECT_EQ(Delivery(minute, false).problem(second_at(2), seen), "");
}

TEST(Delivery, AcknowledgementsMustBeginAndGoOn) {
  Delivery delivery(minute, true);
  Delivery::Seen seen{true, 9, 0, {}, {{"doors", true, false}}};
  EXPECT_EQ(delivery.problem(second_at(1), seen), "stream doors: its events are not acknowledged");
  seen.acknowledged = 4;
  EXPECT_EQ(delivery.problem(second_at(2), seen), "");
  EXPECT_EQ(delivery.problem(second_at(31), seen), "");
  EXPECT_NE(delivery.problem(second_at(32), seen), "");
}

TEST(Delivery, EventsThatLingerAreNoFaultOfTheFormerVersion) {
  Delivery former(minute, false);
  EXPECT_EQ(former.problem(second_at(1), {true, 9, 0, {}, {{"doors", true, false}}}), "");
  EXPECT_NE(former.problem(second_at(2), {true, 9, 0, {}, {{"doors", true, true}}}), "");
}

TEST(Delivery, AfterSteadyEventsBothVersionsMustTakeOne) {
  Offer offer = minute;
  offer.expects_events = true;
  for (const bool on_trial : {true, false}) {
    Delivery delivery(offer, on_trial);
    EXPECT_THAT(delivery.problem(second_at(1), {true, 0, 7}), testing::HasSubstr("taken no event"));
    EXPECT_EQ(delivery.problem(second_at(2), {true, 1, 8}), "");
  }
}

TEST(Delivery, EventsAreSteadyWithoutALongPauseInTwoTrials) {
  Delivery delivery(std::nullopt, false);
  std::int64_t taken = 0;
  const auto take = [&](std::int64_t from, std::int64_t to) {
    for (std::int64_t second = from; second <= to; second += 10) delivery.problem(second_at(second), {true, ++taken});
    return delivery.is_steady(second_at(to), seconds(60));
  };
  EXPECT_FALSE(delivery.is_steady(second_at(0), seconds(60)));
  EXPECT_FALSE(take(0, 110));
  EXPECT_TRUE(take(120, 120));
  EXPECT_FALSE(delivery.is_steady(second_at(135), seconds(60)));
  EXPECT_FALSE(take(140, 250));
  EXPECT_TRUE(take(260, 260));
}

TEST(Delivery, EachInputIsComparedWithWhatItDidBefore) {
  Delivery former(std::nullopt, false);
  for (int second = 1; second <= 200; ++second)
    former.problem(second_at(second), {.inputs = {{"hub", second, 0}, {"door", 1, 0}, {"rubbish", 0, second}}});
  Offer offer{.version = {"0.7", 1}, .trial = seconds(60)};
  offer.inputs = former.inputs_lately(second_at(200), offer.trial);
  const auto problem = [&](std::vector<InputFigures> inputs) {
    return Delivery(decode_offer(encode(offer)), true).problem({}, {.answered = true, .inputs = std::move(inputs)});
  };
  EXPECT_EQ(problem({{"hub", 60, 2}, {"door", 0, 0}, {"rubbish", 0, 60}}), "");
  EXPECT_EQ(problem({{"hub", 60, 0}, {"door", 0, 1}}), "input door: it has refused 1 of 1 messages");
  EXPECT_EQ(problem({{"hub", 45, 15}}), "input hub: it has refused 15 of 60 messages");
  EXPECT_THAT(problem({{"hub", 0, 0}, {"door", 5, 0}}), testing::HasSubstr("input hub: it has made no event"));
  offer.inputs.clear();
  EXPECT_EQ(problem({{"hub", 45, 15}}), "");
  EXPECT_NE(problem({{"hub", 0, 60}}), "");
}

TEST(Delivery, AnInputWhoseMappingDidNotFitBeforeMayRefuseEverything) {
  const Offer offer{.version = {"0.7", 1}, .trial = seconds(300), .problems = {"mapping of input unfit"}};
  const auto problem = [&](const char* input) {
    return Delivery(offer, true).problem({}, {.answered = true, .inputs = {{input, 0, 300}}});
  };
  EXPECT_EQ(problem("unfit"), "");
  EXPECT_NE(problem("door"), "");
}

TEST(Delivery, ChanceFailsNoInputThatAlwaysRefusedHalf) {
  EXPECT_FALSE(refuses_more({"", 22, 38}, {"", 500, 500}));
  EXPECT_TRUE(refuses_more({"", 0, 60}, {"", 500, 500}));
}

TEST(Confirmation, AnAnswerCountsOnceHoweverLateItIs) {
  Confirmation confirmation(second_at(60));
  confirmation.asked(second_at(50));
  EXPECT_FALSE(confirmation.is_due(second_at(59)));
  EXPECT_TRUE(confirmation.is_due(second_at(60)));
  confirmation.asked(second_at(60));
  EXPECT_FALSE(confirmation.take());
  confirmation.answered(second_at(80), true);
  EXPECT_TRUE(confirmation.take());
  EXPECT_FALSE(confirmation.take());
}

TEST(Confirmation, NoAnswerToAQuestionFromWithinTheTrialLetsItPass) {
  Confirmation confirmation(second_at(60));
  for (const int second : {10, 59, 61}) {
    confirmation.answered(second_at(second), false);
    EXPECT_EQ(confirmation.take(), second == 10);
  }
}

struct Paced {
  std::int32_t last_part = 0;
  std::int64_t bytes_per_second = 0;
};

Paced download_over(std::int64_t bytes_per_second, Duration round_trip, bool events_wait = false) {
  DownloadPace pace;
  Paced paced;
  std::int64_t bytes = 0;
  Instant now{};
  for (int i = 0; i < 200; ++i) {
    now = std::max(now, pace.due(events_wait));
    bytes += paced.last_part = pace.ask(now, events_wait);
    pace.answered(now = now + round_trip + milliseconds(1000 * std::int64_t{paced.last_part} / bytes_per_second));
  }
  paced.bytes_per_second = 1000 * bytes / to_millis(now - Instant{});
  return paced;
}

TEST(DownloadPace, APartHoldsTheLinkForAboutASecondAtMost) {
  for (const std::int64_t speed : {2'000, 10'000, 50'000}) {
    const Paced paced = download_over(speed, milliseconds(100));
    EXPECT_LE(paced.last_part, speed + DownloadPace::part_bytes_min);
    EXPECT_LE(paced.bytes_per_second, speed * 3 / 4);
    EXPECT_GE(paced.bytes_per_second, speed / 4);
  }
}

TEST(DownloadPace, ALongRoundTripIsNoThinLink) {
  EXPECT_EQ(download_over(1'000'000, seconds(2)).last_part, DownloadPace::part_bytes_max);
}

TEST(DownloadPace, ItCrawlsWhileEventsWait) {
  const Paced paced = download_over(1'000'000, milliseconds(10), true);
  EXPECT_GT(paced.bytes_per_second, 0);
  EXPECT_LT(paced.bytes_per_second, 110);
}

TEST(DownloadPace, RepeatsBackOffToALimit) {
  DownloadPace pace;
  std::vector<std::int64_t> pauses;
  for (int i = 0; i < 10; ++i) {
    pace.ask({}, false);
    pauses.push_back(to_millis(pace.due(false) - Instant{}) / 1000);
  }
  EXPECT_THAT(pauses, testing::ElementsAre(5, 10, 20, 40, 80, 160, 320, 640, 640, 640));
}

}  // namespace
}  // namespace edgelog::upgrade
