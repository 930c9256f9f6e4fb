#include "common/config/nearest.h"

#include <gtest/gtest.h>

#include "common/config/flags.h"

namespace edgelog::config {
namespace {

TEST(Nearest, FindsTheNameBehindATypingMistake) {
  const std::vector<std::string> known{"status", "setup", "password_file", "port", "topic list", "topic set"};
  EXPECT_EQ(nearest("staus", known), "status");
  EXPECT_EQ(nearest("prot", known), "port");
  EXPECT_EQ(nearest("Password-File", known), "password_file");
  EXPECT_EQ(nearest("password", known), "password_file");
  EXPECT_EQ(nearest("topics list", known), "topic list");
}

TEST(Nearest, SuggestsNothingThatIsFarAway) {
  const std::vector<std::string> known{"status", "port", "id"};
  for (const std::string& typed : {std::string("colour"), std::string("x"), std::string(), std::string(1000, 's')})
    EXPECT_EQ(nearest(typed, known), std::nullopt) << typed;
}

TEST(Nearest, AnUnknownFlagGetsTheNearestOne) {
  const std::vector<FlagSpec> specs{{"listen", "--listen", false, false}};
  const std::vector<const char*> arguments{"program", "--lisen=a"};
  const auto flags = parse_flags(specs, static_cast<int>(arguments.size()), arguments.data());
  ASSERT_FALSE(flags);
  EXPECT_TRUE(flags.error().what.ends_with("; did you mean --listen?")) << flags.error().what;
}

Result<Flags> parsed(std::vector<const char*> words) {
  words.insert(words.begin(), "program");
  std::vector<std::string> rest;
  return parse_flags({{"the.name", "--the-name"}, {"dry_run", "--dry-run", true}}, static_cast<int>(words.size()),
                     words.data(), &rest);
}

TEST(Flags, NoneTakesAnotherAsItsValue) {
  for (const char* flag : {"--the-name", "--config"})
    for (const char* next : {"--dry-run", "--dry_run", "--mistyped", "--the-name=a b", "-h"}) {
      const auto flags = parsed({flag, next});
      ASSERT_FALSE(flags) << flag << ' ' << next;
      EXPECT_TRUE(flags.error().what.starts_with(std::string(flag) + ": expected a value, got the flag"));
    }
}

TEST(Flags, AValueMayStillBeginWithADash) {
  for (const char* value : {"-1h", "-", "-- why\nSELECT 1"})
    EXPECT_EQ(parsed({"--the-name", value})->values.at(0).second, value);
  EXPECT_EQ(parsed({"--the-name=--dry-run"})->values.at(0).second, "--dry-run");
  EXPECT_EQ(parsed({"--the-name=", "--dry-run"})->values.size(), 2U);
}

}  // namespace
}  // namespace edgelog::config
