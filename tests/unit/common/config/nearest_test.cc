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

}  // namespace
}  // namespace edgelog::config
