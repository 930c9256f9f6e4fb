#include "cli/migrate/logins.h"

#include <gtest/gtest.h>

#include "ops/kafka/command_rights.h"
#include "ops/kafka/write_denials.h"

namespace edgelog::ops::migrating {
namespace {

using Commands = std::vector<std::string>;

User user_with(const std::vector<Grant>& grants) {
  User user{{1}, {}};
  for (const Grant& grant : grants) user.rights.merge(Rights(*rights_of(grant)));
  return user;
}

TEST(Logins, EachRoleIsRecognised) {
  const std::vector<std::pair<Grant, std::string>> cases{
      {{"u", {"caretaker"}, {"doors"}, {}, {}, {}, {"Bob's Inn", "region=north"}},
       R"(caretaker --sites 'Bob'\''s Inn,region=north' --topics doors)"},
      {{"u", {"viewer"}, {}, {}, {}, {}, {"ams-*"}}, "viewer --sites 'ams-*'"},
      {{"u", {"admin"}, {}, {}, {}, {}}, "admin"},
      {{"u", {"auditor"}, {}, {}, {}, {}}, "auditor"},
      {{"u", {"gateway"}, {}, {}, {}, {}}, "gateway --topics '*' --groups edgelog-gateway"},
      {{"u", {"watch"}, {"*"}, {}, {}, {}}, "watch --topics '*'"},
      {{"u", {"console"}, {"doors"}, {}, {}, {}}, "console --topics doors"},
      {{"u", {"lake"}, {"water"}, {}, {}, {}}, "lake --topics water --groups 'connect-*'"},
      {{"u", {"sink"}, {"water"}, {}, {}, {}}, "sink --topics water --groups 'connect-*'"},
      {{"u", {"reader"}, {"water"}, {}, {}, {}}, "reader --topics water --groups 'u*'"},
      {{"u", {"writer"}, {"water"}, {}, {}, {"t"}}, "writer --topics water --transactional-ids t"}};
  for (const auto& [grant, words] : cases) {
    const RecreatedUser recreated = recreate_user("u", user_with({grant}));
    EXPECT_EQ(recreated.commands, Commands{"edgelog user add u --role " + words});
    EXPECT_EQ(recreated.other_rights, 0) << words;
  }
}

TEST(Logins, TwoRolesKeepTheirOwnTopics) {
  const User user = user_with({{"u", {"reader"}, {"in"}, {}, {}, {}}, {"u", {"writer"}, {"out"}, {}, {}, {}}});
  EXPECT_EQ(recreate_user("u", user).commands, (Commands{"edgelog user add u --role reader --topics in --groups 'u*'",
                                                         "edgelog user add u --role writer --topics out"}));
}

TEST(Logins, AQueryKeepsItsTopicForCommandsAndTheOthersStayShutWithoutAWord) {
  User user = user_with({{"u", {"streams"}, {"*"}, {"*"}, {}, {}}});
  user.rights.insert({command_right("setpoints"), command_denial("lights"), table_versions_denial()});
  const RecreatedUser recreated = recreate_user("u", user, {"lights", "setpoints"});
  ASSERT_EQ(recreated.commands.size(), 1);
  EXPECT_TRUE(recreated.commands[0].contains("--role streams --topics '*' --outputs '*,setpoints'"));
  EXPECT_EQ(recreated.other_rights, 0);
  EXPECT_EQ(recreate_user("u", user, {"setpoints"}).other_rights, 1);
}

TEST(Logins, RightsThatWereWrittenByHandAreCountedAndNeverWidened) {
  User user = user_with({{"u", {"reader"}, {"*"}, {}, {}, {}}});
  user.rights.insert({Resource::topic, "doors", false, Operation::read, false});
  EXPECT_EQ(recreate_user("u", user).other_rights, 1);
  const User from_one_host{{}, {{Resource::topic, "doors", false, Operation::read, true, "10.0.0.7"}}};
  EXPECT_EQ(recreate_user("u", from_one_host).commands, Commands{});
}

}  // namespace
}  // namespace edgelog::ops::migrating
