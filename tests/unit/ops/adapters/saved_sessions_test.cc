#include "ops/adapters/saved_sessions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "common/io/files.h"
#include "ops/adapters/sessions.h"

namespace edgelog::ops {
namespace {

class SavedSessionsTest : public testing::Test {
 protected:
  static constexpr std::int64_t day_ms = 86'400'000;

  void SetUp() override {
    ASSERT_NE(mkdtemp(folder.data()), nullptr);
    restart();
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  void restart() {
    sessions.reset();
    saved = std::make_unique<SavedSessions>(folder, [this] { return WallMillis{wall_ms}; });
    ASSERT_TRUE(saved->prepare());
    const auto identify = [this](const std::string& name, const std::optional<std::string>& given) -> Result<Person> {
      if (failure) return *failure;
      if (given != password) return Error{Code::invalid, "wrong"};
      return administers ? Person{name, std::nullopt, true, true} : Person{name, Scope{}, false, false, salt};
    };
    sessions = std::make_unique<Sessions>(identify, saved.get());
  }
  void wait(std::int64_t ms) {
    wall_ms += ms;
    now = now + milliseconds(ms);
  }
  Result<std::string> stay(const std::string& name = "ada") {
    return sessions->issue_saved_token(*sessions->by_password(name, password, "home", now), now);
  }
  bool admits(const std::string& token) const { return static_cast<bool>(sessions->by_token(token, now)); }
  std::vector<std::string> files() const {
    std::vector<std::string> paths;
    for (const auto& entry : std::filesystem::directory_iterator(folder)) paths.push_back(entry.path());
    return paths;
  }

  std::string folder = testing::TempDir() + "sessions.XXXXXX", password = "correct horse: zoë";
  std::int64_t wall_ms = 1'800'000'000'000;
  Instant now = Instant{} + seconds(10'000);
  bool administers = false;
  std::string salt = "first";
  std::optional<Error> failure;
  std::unique_ptr<SavedSessions> saved;
  std::unique_ptr<Sessions> sessions;
};

TEST_F(SavedSessionsTest, ItLastsThirtyDaysThroughRestartsAndUseDoesNotRenewIt) {
  const std::string token = *stay();
  wait(14 * day_ms);
  EXPECT_TRUE(admits(token));
  restart();
  wait(16 * day_ms - 1);
  EXPECT_EQ(sessions->by_token(token, now)->person->name, "ada");
  wait(1);
  EXPECT_TRUE(sessions->by_token(token, now).error().code == Code::invalid);
  restart();
  EXPECT_THAT(files(), testing::IsEmpty());
}

TEST_F(SavedSessionsTest, SigningOutEndsItAlsoWhileTheLogIsDown) {
  const std::string token = *stay(), other = *stay();
  failure = Error{Code::timeout, "no answer"};
  EXPECT_TRUE(sessions->log_out(token));
  failure.reset();
  EXPECT_FALSE(admits(token));
  restart();
  EXPECT_FALSE(admits(token));
  EXPECT_TRUE(admits(other));
}

TEST_F(SavedSessionsTest, ARefusedLoginEndsItForGood) {
  for (const Code code : {Code::invalid, Code::locked}) {
    const std::string token = *stay();
    failure = Error{code, "refused"};
    wait(20'000);
    EXPECT_TRUE(sessions->by_token(token, now).error().code == Code::invalid);
    failure.reset();
    EXPECT_FALSE(admits(token));
    EXPECT_THAT(files(), testing::IsEmpty());
  }
}

TEST_F(SavedSessionsTest, NoTokenOutlivesItsPasswordEvenIfTheSameTextReturns) {
  const std::string unused = *stay();
  restart();
  const std::string saved_token = *stay();
  const std::string short_token = sessions->issue_token(*sessions->by_password("ada", password, "home", now), now);
  salt = "second";
  wait(20'000);
  for (const std::string& token : {unused, saved_token, short_token}) EXPECT_FALSE(admits(token));
  EXPECT_THAT(files(), testing::IsEmpty());
  EXPECT_TRUE(admits(*stay()));
}

TEST_F(SavedSessionsTest, ALogThatIsDownDoesNotEndIt) {
  const std::string token = *stay();
  restart();
  failure = Error{Code::timeout, "no answer"};
  EXPECT_TRUE(sessions->by_token(token, now).error().code == Code::timeout);
  failure.reset();
  EXPECT_TRUE(admits(token));
}

TEST_F(SavedSessionsTest, AnAdministratorGetsNoneAndAPromotionEndsIt) {
  const std::string token = *stay();
  administers = true;
  wait(20'000);
  EXPECT_FALSE(admits(token));
  EXPECT_TRUE(stay().error().code == Code::locked);
  EXPECT_THAT(files(), testing::IsEmpty());
}

TEST_F(SavedSessionsTest, AUserKeepsTheNewestTwenty) {
  const std::string neighbour = *stay("bob");
  std::vector<std::string> tokens;
  for (std::size_t i = 0; i <= SavedSessions::user_sessions_max; ++i) {
    wait(1);
    tokens.push_back(*stay());
  }
  EXPECT_FALSE(admits(tokens[0]));
  EXPECT_TRUE(admits(tokens[1]));
  EXPECT_TRUE(admits(neighbour));
}

TEST_F(SavedSessionsTest, TheDiskHasNeitherPasswordNorTokenAndAnEditedFileIsRefused) {
  const std::string token = *stay(), path = files().at(0);
  std::string text = *io::read_file(path);
  for (const std::string& secret : {std::string("horse"), token.substr(token.size() - 16)})
    EXPECT_THAT(path + text, testing::Not(testing::HasSubstr(secret)));
  text.replace(text.find(":18"), 3, ":19");
  ASSERT_TRUE(io::replace_file(path, text));
  EXPECT_FALSE(admits(token));
}

// Python's package `cryptography` made this file from the description in docs/internals/formats.md.
TEST_F(SavedSessionsTest, AFileOfVersionOneOpens) {
  ASSERT_TRUE(io::replace_file(folder + "/d8f7a298d374c873c420a15a462206ab634cd278f7c118073a34ac0557222202.session",
                               R"({"v":1,"user":"ada","expires_ms":1800000000001,"password":)"
                               R"("t+o9abFcFLx5JTqp07gdDrpkmmtgPDrdo9m+ocFGIWDGq77aYaKHetIy)"
                               R"(GhDgUXzMGo0jj5XlQeUtUpuDsAG9+15JFD6Z3nxON1YTJfb32l4="})"));
  EXPECT_EQ(saved->open("saved-00")->password, "right");
}

}  // namespace
}  // namespace edgelog::ops
