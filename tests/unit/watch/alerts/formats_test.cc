// The bodies against the rules that the makers of the services document.
#include <gmock/gmock.h>

#include "ops/model/object.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::HasSubstr;
using testing::Not;

class FormatsTest : public testing::Test, protected Watchtower {
 protected:
  // A storm of devices whose names and values try every markup.
  FormatsTest() {
    for (int i = 0; i < 300; ++i)
      publish(
          fmt::format(
              "ams/{}```@everyone <!channel> <users/all> [x](https://evil.example) {{{{DATE(x)}}}} é\r\nClick: x", i),
          R"({"smoke":true,"note":"<https://evil.example|safe> www.evil.example"})");
    turn();
  }
  Object parsed(Format format) {
    body = post_of(last(), format).body;
    Object object = Object::parse(reader, body);
    EXPECT_TRUE(object.valid()) << body;
    return object;
  }
  static std::vector<std::string_view> members_of(const Object& object) {
    std::vector<std::string_view> names;
    for (const json::Field& field : object.fields()) names.push_back(field.name);
    return names;
  }
  // Only the link to the console stands outside them.
  static void expect_two_code_blocks(const std::string& text, std::size_t bytes_max) {
    EXPECT_LE(text.size(), bytes_max);
    EXPECT_TRUE(text.starts_with("```\n") && text.ends_with("\n```"));
    EXPECT_THAT(text, HasSubstr("\n```\nhttps://console.example.org/#/sites/ams\n```\n"));
    EXPECT_EQ(std::ranges::count(text, '`'), 12);
    EXPECT_THAT(text, Not(HasSubstr("<")));
  }

  json::Reader reader;
  std::string body;
};

TEST_F(FormatsTest, NoFormatCarriesALinkOfADevice) {
  for (const Format format :
       {Format::mattermost, Format::teams, Format::google_chat, Format::discord, Format::ntfy, Format::alertmanager})
    EXPECT_THAT(post_of(last(), format).body, Not(testing::AnyOf(HasSubstr("://evil"), HasSubstr("www.evil"))));
  EXPECT_THAT(mail_text(last(), "a@example.org", {"b@example.org"}),
              Not(testing::AnyOf(HasSubstr("://evil"), HasSubstr("\nClick"))));
}

TEST_F(FormatsTest, ABareHostIsBrokenButOtherDotsStay) {
  publish("ams/sensor.hall", R"({"gas":true,"temperature_c":21.5,"method":"evil.com evil.de evil.shop/x"})");
  turn();
  EXPECT_EQ(last().title, "Gas at ams/sensor.hall");
  EXPECT_THAT(last().body, HasSubstr(R"(c=21.5 method="evil[.]com evil[.]de evil[.]shop/x")"));
}

TEST_F(FormatsTest, ChatServicesGetOnlyTheMembersThatTheyKnowWithinTheirLimits) {
  expect_two_code_blocks(parsed(Format::slack).text("text", SIZE_MAX), 4000);
  for (const Format format : {Format::mattermost, Format::google_chat}) {
    const Object post = parsed(format);
    EXPECT_THAT(members_of(post), testing::ElementsAre("text"));
    expect_two_code_blocks(post.text("text", SIZE_MAX), 4000);
  }
  const Object discord = parsed(Format::discord);
  EXPECT_THAT(members_of(discord), testing::ElementsAre("content", "allowed_mentions", "flags"));
  EXPECT_EQ(discord.value("allowed_mentions").raw, R"({"parse":[]})");
  expect_two_code_blocks(discord.text("content", SIZE_MAX), 2000);
}

TEST_F(FormatsTest, TeamsGetsAnAdaptiveCardWithoutMarkdown) {
  const Object post = parsed(Format::teams);
  EXPECT_EQ(post.text("type"), "message");
  const Object attachment(reader, post.array("attachments", 1).at(0).raw),
      card(reader, attachment.value("content").raw);
  EXPECT_EQ(attachment.text("contentType"), "application/vnd.microsoft.card.adaptive");
  EXPECT_EQ(card.text("type"), "AdaptiveCard");
  for (const json::Value& block : card.array("body", 1000))
    EXPECT_EQ(Object(reader, block.raw).text("type"), "RichTextBlock");
  EXPECT_THAT(body, Not(HasSubstr("{{DATE")));
  EXPECT_LT(2 * body.size(), 28'000U);  // in UTF-16
}

TEST_F(FormatsTest, NtfyGetsShortTextAndHeadersOfOneLine) {
  const Post post = post_of(last(), Format::ntfy);
  EXPECT_LT(post.body.size(), 4096U);
  EXPECT_THAT(post.headers, testing::Contains("Priority: 5"));
  for (const std::string& header : post.headers) EXPECT_EQ(header.find_first_of("\r\n"), std::string::npos);
}

TEST_F(FormatsTest, AlertmanagerGetsTheSameLabelsAfterARestart) {
  const auto first_labels = [this] {
    const Message message = alarm_message({0, {alarm_journal->open_for({"x"}).at(0)}}, {"a server", "", now_ms});
    return post_of(message, Format::alertmanager).body.substr(0, post_of(message, Format::alertmanager).body.find('}'));
  };
  const std::string before = first_labels();
  EXPECT_THAT(before,
              HasSubstr(R"("alertname":"Smoke","job":"edgelog","region":"north","severity":"alarm","site":"ams")"));
  restart();
  EXPECT_EQ(first_labels(), before);
}

TEST(Formats, TheUrlChoosesUnlessTheReleasedBodyWorksThere) {
  EXPECT_EQ(format_of({"prod-1.westeurope.logic.azure.com", "/workflows/1/triggers/manual/paths/invoke"}),
            Format::teams);
  EXPECT_EQ(format_of({"a.environment.api.powerplatform.com", "/powerautomate/x"}), Format::teams);
  EXPECT_EQ(format_of({"chat.example.org", "/hooks/xxxxxxxxxxxxxxxxxxxxxxxxx1"}), Format::mattermost);
  EXPECT_EQ(format_of({"chat.googleapis.com", "/v1/spaces/a/messages"}), Format::google_chat);
  EXPECT_EQ(format_of({"discord.com", "/api/webhooks/1/a"}), Format::discord);
  EXPECT_EQ(format_of({"discord.com", "/api/webhooks/1/a/slack"}), Format::slack);
  EXPECT_EQ(format_of({"ntfy.sh", "/topic"}), Format::ntfy);
  EXPECT_EQ(format_of({"ntfy.sh", "/topic", "template=yes"}), Format::json);
  EXPECT_EQ(format_of({"notdiscord.com", "/hooks/deploy"}), Format::json);
  EXPECT_EQ(format_of({"10.0.0.1", "/api/v2/alerts"}), Format::alertmanager);
}

}  // namespace
}  // namespace edgelog::ops::watch
