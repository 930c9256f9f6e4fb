#include "cli/adapters/sessions.h"

#include <gtest/gtest.h>

#include "common/uplink/names.h"

namespace edgelog::cli {
namespace {

Instant second(int count) { return Instant{} + seconds(10'000 + count); }

class SessionsTest : public testing::Test {
 protected:
  std::string log_in() {
    return sessions.issue_token(*sessions.by_password("ada", password, "home", second(0)), second(0));
  }

  std::string password = "right";
  bool log_answers = true;
  int checks = 0;
  Sessions sessions{[this](const std::string& name, const std::optional<std::string>& given) -> Result<Person> {
    ++checks;
    if (!log_answers) return Error{Code::timeout, "no answer"};
    if (given != password) return Error{Code::invalid, "wrong"};
    return Person{name};
  }};
};

TEST_F(SessionsTest, ANewPasswordEndsASessionWithinAMinute) {
  const std::string token = log_in();
  password = "another";
  EXPECT_TRUE(sessions.by_token(token, second(19)));
  EXPECT_EQ(checks, 1);
  EXPECT_TRUE(sessions.by_token(token, second(20)).error().code == Code::invalid);
  password = "right";
  EXPECT_FALSE(sessions.by_token(token, second(21)));
}

TEST_F(SessionsTest, ASessionThatCannotBeCheckedShowsNothingUntilItCan) {
  const std::string token = log_in();
  log_answers = false;
  EXPECT_TRUE(sessions.by_token(token, second(49)));
  EXPECT_TRUE(sessions.by_token(token, second(50)).error().code == Code::timeout);
  log_answers = true;
  EXPECT_TRUE(sessions.by_token(token, second(300)));
  EXPECT_FALSE(sessions.by_token(token, second(0) + Sessions::lifetime));
}

TEST_F(SessionsTest, WhileGuessesAreRefusedTheRightPasswordLooksTheSame) {
  log_in();
  for (int i = 0; i < LoginDelays::name_failures_max; ++i)
    EXPECT_TRUE(sessions.by_password("ada", "guess", "afar", second(0)).error().code == Code::invalid);
  EXPECT_TRUE(sessions.by_password("ada", "right", "afar", second(0)).error().code == Code::full);
  EXPECT_TRUE(sessions.by_password("ada", "right", "home", second(0)));
  EXPECT_TRUE(sessions.by_password("ada", "guess", "afar", second(1)).error().code == Code::invalid);
  EXPECT_TRUE(sessions.by_password("ada", "guess", "afar", second(2)).error().code == Code::full);
}

TEST_F(SessionsTest, OneAddressCannotTryManyNamesQuickly) {
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(sessions.by_password(std::to_string(i), "guess", "afar", second(0)));
  EXPECT_EQ(checks, LoginDelays::address_failures_max);
}

Agent agent_named(std::string name) { return {std::move(name), std::make_shared<const Report>()}; }

TEST(Scope, PatternsMatchWholeNames) {
  for (const char* pattern : {"*", "ams-*", "*-01", "a*-*1", "ams-01", "ams-01*"})
    EXPECT_TRUE(matches_pattern(pattern, "ams-01"));
  for (const char* pattern : {"", "ams", "ams-0", "*-0", "ams-01*1", "a*x*1"})
    EXPECT_FALSE(matches_pattern(pattern, "ams-01"));
  EXPECT_FALSE((Scope{{}, {"*"}}.has_topic("edgelog.fleet")));
}

TEST(Scope, AgentsWhoseProducerIdsCollideAreBothHidden) {
  std::map<std::int64_t, std::string> names;
  Snapshot all;
  for (int number = 0; all.agents.empty(); ++number) {
    const std::string name = "site-" + std::to_string(number);
    const auto [earlier, is_new] = names.emplace(sender_of(uplink::make_producer_id(name, 0)), name);
    if (!is_new)
      all.agents = {agent_named(std::min(name, earlier->second)), agent_named(std::max(name, earlier->second))};
  }
  const View of_one = view_of(all, {{all.agents[0].name}, {"*"}});
  EXPECT_TRUE(of_one.senders.empty());
  EXPECT_EQ(of_one.snapshot.unreadable.size(), 1U);
  EXPECT_EQ(view_of(all, {{"site-*"}, {"*"}}).senders.size(), 1U);
  EXPECT_TRUE(view_of(all, {}).snapshot.agents.empty());
}

}  // namespace
}  // namespace edgelog::cli
