#include <gmock/gmock.h>

#include "ops/devices/logbook_answers.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

class LogbookTest : public testing::Test {
 protected:
  using Show = LogbookQuestion::Show;
  using Sentences = std::vector<std::string>;
  static constexpr std::int64_t one_minute = 60'000, begin_ms = 100 * one_minute, end_ms = 200 * one_minute;

  void add(std::int64_t at_minute, std::string_view value, std::int64_t late_minutes = 0) {
    book_.add(book_.door("ams/door"), read_door_event(Object::parse(json_, value).fields()),
              {at_minute * one_minute, (at_minute + late_minutes) * one_minute}, ++offset_);
  }
  Sentences told(Show show) {
    const Logbook::Timeline timeline = book_.timeline(300 * one_minute);
    const LogbookAnswer answer = answer_from(timeline, {.show = show, .minute_of_day = [](std::int64_t) { return 0; }});
    Sentences all;
    for (const LogbookRow& row : answer.rows)
      all.push_back(Object::parse(json_, document([&](Document& out) { describe(out, row); })).text("sentence"));
    return all;
  }

  Logbook book_{begin_ms, end_ms};
  json::Reader json_;
  std::int64_t offset_ = 0;
};

TEST_F(LogbookTest, AContactThatRepeatsItselfHasMovedOnce) {
  for (const int at : {150, 110, 140}) add(at, R"({"open":false})");
  for (const int at : {130, 120}) add(at, R"({"open":true})");
  add(135, R"({"open":null,"battery_percent":9})");
  EXPECT_EQ(told(Show::all), (Sentences{"The door closed", "The door opened"}));
  EXPECT_EQ(told(Show::open), Sentences{"The door stood open for 20 min"});
}

TEST_F(LogbookTest, AnOpeningMayEncloseThePeriod) {
  add(260, R"({"open":false})");
  add(250, R"({"open":true})");
  add(210, R"({"open":false})");
  add(90, R"({"open":true})");
  add(5, R"({"open":false})", 200);
  EXPECT_FALSE(book_.knows_start());
  add(80, R"({"open":false})");
  EXPECT_TRUE(book_.knows_start());
  EXPECT_EQ(told(Show::all), Sentences{});
  EXPECT_EQ(told(Show::open), Sentences{"The door stood open for 2 h"});
}

TEST_F(LogbookTest, AMissingClosingInventsNoDuration) {
  add(110, R"({"event":"opened"})");
  add(111, R"({"event":"held_open"})");
  add(180, R"({"event":"forced","open":true})");
  add(180, R"({"event":"opened"})");
  EXPECT_EQ(told(Show::open), (Sentences{"The door has been open for 2 h, by its last report",
                                         "The door stood open for at least 60 s, and its closing was not reported"}));
  std::vector<std::int64_t> open_minutes;
  for (const BarSpan& span : bar_of(book_.timeline(end_ms), begin_ms, end_ms))
    open_minutes.push_back(span.open_ms ? *span.open_ms / one_minute : -1);
  EXPECT_THAT(open_minutes, testing::ElementsAre(-1, 1, -1, 20));
}

TEST_F(LogbookTest, SentencesClaimOnlyWhatTheirEventSays) {
  add(105, R"({"event":"badge","result":"granted","direction":"out","person":7})");
  add(104, R"({"event":"badge","name":"not the door's"})");
  add(103, R"({"event":"closed","event":"forced"})");
  add(102, R"({"state":"unlocked"})");
  add(101, R"({"action":"lock_n_go"})");
  EXPECT_EQ(told(Show::all),
            (Sentences{"Person 7 was let out", "Somebody asked to enter, with an unknown result",
                       "The door was forced open", "The door was unlocked", "The device reported “lock n go”"}));
  EXPECT_EQ(book_.door("ams/door").own_name, "");
}

TEST(HoursTest, MayCrossMidnight) {
  const Hours night = *Hours::parse("22:00-6:00");
  EXPECT_TRUE(night.contains(22 * 60) && night.contains(0) && night.contains(359));
  EXPECT_FALSE(night.contains(360) || night.contains(22 * 60 - 1));
  EXPECT_TRUE(Hours::parse("00:00-24:00")->contains(1439));
  for (const char* wrong : {"", "22-6", "22:00", "22:00-22:00", "24:00-06:00", "22:60-06:00", "1:00-24:01", "1:0-2:0"})
    EXPECT_FALSE(Hours::parse(wrong)) << wrong;
}

}  // namespace
}  // namespace edgelog::ops
