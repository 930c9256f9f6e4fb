#include "cloud-broker/access/acls.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/prng.h"

namespace edgelog::broker::access {
namespace {

using enum Operation;
constexpr Who alice{"User:alice", "10.0.0.1"};

Acl allow(Operation operation, std::string name, Pattern pattern = Pattern::literal) {
  return {"User:alice", Resource::topic, pattern, std::move(name), "*", operation, Permission::allow};
}
Acl deny(Operation operation, std::string name, Pattern pattern = Pattern::literal) {
  Acl acl = allow(operation, std::move(name), pattern);
  acl.permission = Permission::deny;
  return acl;
}
Acls acls_of(const std::vector<Acl>& list) {
  Acls acls;
  for (const Acl& acl : list) acls.add(acl);
  return acls;
}
bool may(const std::vector<Acl>& list, Operation operation, std::string_view topic, const Who& who = alice) {
  return acls_of(list).allows(who, operation, Resource::topic, topic);
}

TEST(Acls, NothingIsAllowedWithoutAMatchingAllow) {
  EXPECT_TRUE(may({allow(read, "doors")}, read, "doors"));
  EXPECT_FALSE(may({}, read, "doors"));
  EXPECT_FALSE(may({allow(read, "doors")}, write, "doors"));
  EXPECT_FALSE(may({allow(read, "doors")}, read, "doors2"));
  EXPECT_FALSE(may({allow(read, "doors")}, read, "doors", {"User:bob", "10.0.0.1"}));
  EXPECT_FALSE(acls_of({allow(read, "doors")}).allows(alice, read, Resource::group, "doors"));
  EXPECT_FALSE(may({allow(read, "*", Pattern::prefixed)}, read, "doors"));
}

TEST(Acls, NoWildcardReachesTheTablesOfAnotherQuery) {
  constexpr std::string_view tables = "edgelog.tables.bills";
  EXPECT_FALSE(may({allow(all, "*"), allow(read, "edgelog.", Pattern::prefixed)}, read, tables));
  EXPECT_FALSE(may({allow(write, "*")}, write, tables));
  EXPECT_FALSE(may({allow(read, "*")}, describe, tables));
  EXPECT_TRUE(may({allow(describe, "*")}, describe, tables));
  EXPECT_TRUE(may({allow(read, "edgelog.tables.", Pattern::prefixed)}, read, tables));
  Acl runs = allow(write, "edgelog-streams.b", Pattern::prefixed);
  runs.resource = Resource::transactional_id;
  EXPECT_TRUE(may({allow(read, "*"), runs}, read, tables));
  EXPECT_FALSE(may({allow(read, "*"), runs}, read, "edgelog.tables.costs"));
  EXPECT_FALSE(may({runs}, read, tables));
}

TEST(Acls, ADenyWinsAndImpliesNothing) {
  EXPECT_FALSE(may({allow(all, "doors"), deny(read, "d", Pattern::prefixed)}, read, "doors"));
  EXPECT_TRUE(may({allow(read, "*"), deny(read, "doors")}, describe, "doors"));
  Acl everybody = deny(all, "*");
  everybody.principal = any_user;
  EXPECT_FALSE(may({allow(read, "doors"), everybody}, read, "doors"));
}

TEST(Acls, AnAllowImpliesDescribing) {
  for (const Operation given : {read, write, Operation::remove, alter})
    EXPECT_TRUE(may({allow(given, "t")}, describe, "t"));
  for (const Operation given : {create, alter_configs}) EXPECT_FALSE(may({allow(given, "t")}, describe, "t"));
  EXPECT_TRUE(may({allow(alter_configs, "t")}, describe_configs, "t"));
  EXPECT_FALSE(may({allow(alter, "t")}, describe_configs, "t"));
}

TEST(Acls, AHostMatchesHoweverItIsWritten) {
  const auto from = [](std::string rule, std::string_view client) {
    Acl acl = allow(read, "t");
    acl.host = std::move(rule);
    return may({acl}, read, "t", {alice.principal, client});
  };
  EXPECT_TRUE(from("10.0.0.1", "10.0.0.1"));
  EXPECT_FALSE(from("10.0.0.1", "10.0.0.10"));
  EXPECT_TRUE(from("0:0:0:0:0:0:0:1", "::1"));
  EXPECT_TRUE(from("FE80:0:0:0:0:0:0a:1", "fe80::a:1%eth0"));
  EXPECT_FALSE(from("1::", "::1"));
  EXPECT_FALSE(from("1:2:3:4:5:6:7:8:9", "1:2:3:4:5:6:7:8"));
}

TEST(Acls, TheSearchOfPrefixesAgreesWithTryingEachRule) {
  Prng prng(1);
  const auto word = [&] {
    std::string made(static_cast<std::size_t>(prng.between(1, 4)), 'a');
    for (char& c : made) c = static_cast<char>('a' + prng.between(0, 2));
    return made;
  };
  for (int round = 0; round < 2000; ++round) {
    std::vector<Acl> list;
    for (int i = 0; i < 8; ++i) list.push_back((prng.chance(1, 4) ? deny : allow)(read, word(), Pattern::prefixed));
    const std::string topic = word();
    const auto any_with = [&](Permission permission) {
      return std::ranges::any_of(list,
                                 [&](const Acl& a) { return a.permission == permission && topic.starts_with(a.name); });
    };
    ASSERT_EQ(may(list, read, topic), any_with(Permission::allow) && !any_with(Permission::deny)) << round;
  }
}

TEST(Acls, SomeTopicIsAllowedUnlessADenyCoversTheWholeAllow) {
  const auto some = [](const std::vector<Acl>& list) {
    return acls_of(list).allows_some(alice, write, Resource::topic);
  };
  EXPECT_FALSE(some({allow(read, "t")}));
  EXPECT_TRUE(some({allow(write, "*"), deny(write, "t", Pattern::prefixed)}));
  EXPECT_TRUE(some({allow(all, "t", Pattern::prefixed), deny(write, "t")}));
  EXPECT_FALSE(some({allow(write, "to", Pattern::prefixed), deny(write, "t", Pattern::prefixed)}));
  EXPECT_FALSE(some({allow(write, "t"), deny(all, "*")}));
}

TEST(Acls, AFilterSelectsByNameOrByWhatApplies) {
  const Acls acls = acls_of({allow(read, "doors"), allow(read, "*"), allow(read, "do", Pattern::prefixed),
                             allow(read, "doors", Pattern::prefixed), deny(write, "lamps")});
  const auto count = [&](std::optional<std::string> name, Pattern pattern, std::optional<std::string> principal = {}) {
    return acls.matching({1, std::move(name), static_cast<std::int8_t>(pattern), std::move(principal), {}, 1, 1})
        .size();
  };
  EXPECT_EQ(count({}, Pattern::any), 5U);
  EXPECT_EQ(count({}, Pattern::any, "User:alice"), 5U);
  EXPECT_EQ(count({}, Pattern::any, "User:al"), 0U);
  EXPECT_EQ(count("doors", Pattern::literal), 1U);
  EXPECT_EQ(count("doors", Pattern::any), 2U);
  EXPECT_EQ(count("doors", Pattern::match), 4U);
}

TEST(Acls, AClientsTextCannotForgeALogLine) {
  EXPECT_EQ(in_quotes("a\"\n\\\x1b\xe2\x80\xa8"), R"("a\x22\x0a\x5c\x1b\xe2\x80\xa8")");
  EXPECT_LT(in_quotes(std::string(30'000, 'x')).size(), 300U);
}

}  // namespace
}  // namespace edgelog::broker::access
