#include "watch/alerts/retries.h"

#include <gmock/gmock.h>

#include "common/text/iso8601.h"
#include "ops/model/object.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(RateLimit, EachRefusalWaitsLongerUntilOneMessageIsTaken) {
  RateLimit limit;
  const Refusal too_many{"", cause_of_http_status(429)};
  std::int64_t now_ms = 0, requests = 0;
  for (std::int64_t before_ms = 0; now_ms < 3'600'000; ++requests) {
    limit.note_refusal(too_many, now_ms);
    limit.note_refusal(too_many, now_ms);  // of another channel
    EXPECT_TRUE(limit.wait_ms(now_ms) > before_ms || before_ms == 900'000);
    now_ms += before_ms = limit.wait_ms(now_ms);
  }
  EXPECT_EQ(requests, 11);
  limit.note_success();
  limit.note_refusal(too_many, now_ms);
  EXPECT_EQ(limit.wait_ms(now_ms), 4000);
}

TEST(RateLimit, RetryAfterIsObeyedWithAnyStatusButNotForEver) {
  RateLimit limit;
  limit.note_refusal({"", cause_of_http_status(500)}, 0);
  EXPECT_EQ(limit.wait_ms(0), 0);
  limit.note_refusal({"", cause_of_http_status(503), 600'000}, 0);
  EXPECT_EQ(limit.wait_ms(1000), 599'000);
  limit.note_refusal({"", cause_of_http_status(429), INT64_MAX}, 0);
  EXPECT_EQ(limit.wait_ms(0), 6 * 3'600'000);
}

class RetriesTest : public testing::Test, protected Watchtower {
 protected:
  std::size_t repeated(std::int64_t at_ms, News news = {}) {
    ends.add_to(news, at_ms);
    ends.note_sent(news, at_ms);
    return news.resolved.size();
  }
  std::int64_t ends_at_ms() {
    const std::string body = post_of(last(), Format::alertmanager).body;
    return text::parse_iso8601(body.substr(body.find("endsAt") + 9, 24))->wall().value();
  }

  RepeatedEnds ends;
  const Notice fault{"offline", "ams"};
};

TEST_F(RetriesTest, AnEndIsRepeatedForFiveMinutesUnlessItReopens) {
  ends.note_sent({.resolved = {fault}}, 0);
  for (const std::int64_t at_ms : {60'000, 180'000, 305'000}) EXPECT_EQ(repeated(at_ms), 1U);
  EXPECT_EQ(repeated(365'000), 0U);
  ends.note_sent({.resolved = {fault}}, 400'000);
  EXPECT_EQ(repeated(410'000, {.opened = {fault}}), 0U);
  EXPECT_EQ(repeated(470'000), 0U);
}

TEST_F(RetriesTest, AMissedAlertFiresBeforeItsEndIsSent) {
  ends.note_sent({.resolved = {fault}}, 0);
  EXPECT_EQ(repeated(1000, {.missed = {fault}}), 0U);
  EXPECT_EQ(repeated(61'000), 0U);
  EXPECT_EQ(repeated(121'000), 1U);
}

TEST_F(RetriesTest, AlertmanagerGetsAnEndInThePastAndAMissedAlarmInTheFuture) {
  for (const char* value : {R"({"smoke":true})", R"({"smoke":false})"}) {
    publish("ams/a", value);
    turn();
  }
  EXPECT_LE(ends_at_ms(), now_ms - 60'000);
  for (const char* value : {R"({"smoke":true})", R"({"smoke":false})"}) publish("ams/b", value);
  turn();
  EXPECT_GT(ends_at_ms(), now_ms + 60'000);
}

TEST_F(RetriesTest, TheShortMessageHasTheTitleAndTheLinkAndStaysUrgent) {
  for (int i = 0; i < 300; ++i) {
    set({fmt::format("ams/{}", i), "c", DeviceRule::Test::above, std::to_string(i), {}, 0, "heat_alarm"});
    publish(fmt::format("ams/{}", i), R"({"c":1000,"note":"filler"})");
  }
  publish("ams/last", R"({"water_leak":true})");
  publish("ams/very-last", R"({"smoke":true})");
  turn();
  const Message brief = brief_message(listeners[0].messages.at(0));
  for (const Format format : {Format::json, Format::slack, Format::teams, Format::discord, Format::ntfy}) {
    const Post post = post_of(brief, format);
    EXPECT_LT(post.body.size(), 1000U);
    EXPECT_THAT(post.body, testing::AllOf(HasSubstr("Smoke at ams/very-last, and 301 more"), Not(HasSubstr("filler"))));
    EXPECT_THAT(post.body + testing::PrintToString(post.headers), HasSubstr("console.example.org"));
  }
  EXPECT_THAT(post_of(brief, Format::ntfy).headers, testing::Contains("Priority: 5"));
  EXPECT_THAT(post_of(brief, Format::alertmanager).body, Not(HasSubstr("filler")));
  EXPECT_NE(brief.id, last().id);

  json::Reader reader;
  const std::string for_discord = post_of(last(), Format::slack, "discord.com").body;
  EXPECT_LE(Object::parse(reader, for_discord).text("text", SIZE_MAX).size(), 2000U);
}

}  // namespace
}  // namespace edgelog::ops::watch
