#include "ops/adapters/sessions.h"

#include <gtest/gtest.h>

namespace edgelog::ops {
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

TEST_F(SessionsTest, InAnOutageASessionSeesOnlyWhatWasKnownWhileItWasConfirmed) {
  const std::string token = log_in();
  log_answers = false;
  EXPECT_TRUE(sessions.valid_at(token, second(49), second(3000)));
  EXPECT_FALSE(sessions.valid_at(token, second(50), second(3000)));
  EXPECT_FALSE(sessions.valid_at(token, second(49), second(0) + Sessions::lifetime));
  EXPECT_FALSE(sessions.valid_at("another", second(49), second(3000)));
  EXPECT_TRUE(sessions.log_out(token));
  EXPECT_FALSE(sessions.valid_at(token, second(49), second(3000)));
}

TEST_F(SessionsTest, TheSameHoldsForAUserOfTheProxy) {
  Sessions proxied{[](const std::string& name, const auto&) -> Result<Person> { return Person{name}; }};
  ASSERT_TRUE(proxied.by_proxy("ada", second(0)));
  EXPECT_TRUE(proxied.valid_by_proxy_at("ada", second(49)));
  EXPECT_FALSE(proxied.valid_by_proxy_at("ada", second(50)));
  EXPECT_FALSE(proxied.valid_by_proxy_at("bob", second(49)));
}

TEST_F(SessionsTest, ARenewalSparesTheNextRequestItsCheckAndDelaysNoRefusal) {
  const std::string token = log_in();
  const Session session = *sessions.by_token(token, second(1));
  EXPECT_TRUE(sessions.renew(session, second(1)) == session.renew_at);
  EXPECT_EQ(checks, 1);
  EXPECT_TRUE(sessions.renew(session, second(19)) < second(39));
  password = "another";
  EXPECT_TRUE(sessions.by_token(token, second(38)));
  EXPECT_EQ(checks, 2);
  EXPECT_FALSE(sessions.by_token(token, second(39)));
}

TEST_F(SessionsTest, ARenewalThatFailsProlongsNothingAndOneThatIsRefusedEndsTheSession) {
  const std::string token = log_in();
  const Session session = *sessions.by_token(token, second(1));
  log_answers = false;
  EXPECT_TRUE(sessions.renew(session, second(49)) == second(50));
  EXPECT_FALSE(sessions.by_token(token, second(50)));
  log_answers = true;
  password = "another";
  EXPECT_TRUE(sessions.renew(session, second(51)) == never);
  password = "right";
  EXPECT_TRUE(sessions.renew(session, second(52)) == never);
  EXPECT_FALSE(sessions.by_token(token, second(52)));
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

TEST_F(SessionsTest, RetriesWhileTheLogIsDownAreNoGuesses) {
  log_answers = false;
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(sessions.by_password("ada", "right", "home", second(0)));
  log_answers = true;
  EXPECT_TRUE(sessions.by_password("ada", "right", "home", second(0)));
}

TEST_F(SessionsTest, OneAddressCannotTryManyNamesQuickly) {
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(sessions.by_password(std::to_string(i), "guess", "afar", second(0)));
  EXPECT_EQ(checks, LoginDelays::address_failures_max);
}

}  // namespace
}  // namespace edgelog::ops
