#include "enrol/core/register.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "enrol/adapters/register_file.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

WallMillis at(std::int64_t second) { return WallMillis{second * 1000}; }

struct Registers : testing::Test {
  void invite(const std::string& serial, std::int64_t second) {
    known.add(*known.invite({"a", serial, "", "log1", seconds(100), true}, at(second)));
  }
  // The refusal, or nothing.
  std::string enrol(const std::string& serial, const std::string& key, std::int64_t second,
                    const char* server = "log1") {
    const auto fact = known.enrol({serial, key, server, ""}, at(second));
    if (fact) known.add(*fact);
    return fact ? "" : fact.error().what;
  }
  Register known;
};

TEST_F(Registers, OnlyTheFirstKeyMayUseACodeAgainAlsoAfterItExpired) {
  invite("01", 10);
  EXPECT_THAT(enrol("02", "k1", 20), HasSubstr("unknown code"));
  EXPECT_THAT(enrol("01", "k1", 110), HasSubstr("expired code"));
  EXPECT_THAT(enrol("01", "k1", 20, "log2"), HasSubstr("only log1 accepts"));  // R2
  EXPECT_EQ(enrol("01", "k1", 20), "");
  EXPECT_THAT(enrol("01", "k2", 21), HasSubstr("used code"));
  EXPECT_EQ(enrol("01", "k1", 999, "log2"), "");
  EXPECT_EQ(known.facts().size(), 2U);
}

TEST_F(Registers, ANewInvitationReplacesAnUnusedOne) {
  invite("02", 10);
  invite("01", 10);
  EXPECT_THAT(enrol("02", "k1", 20), HasSubstr("replaced code"));
  EXPECT_EQ(enrol("01", "k1", 20), "");
}

TEST_F(Registers, AnOldKeyEndsWhenTheNewOneEnrols) {
  known.add(Register::imported("a", "ff"));
  invite("01", 10);
  EXPECT_TRUE(known.may_renew("a", "ff"));
  EXPECT_EQ(valid_passwords("a:x\nb:y\n", known), "a:x\nb:y\n");
  EXPECT_EQ(enrol("01", "k1", 20), "");
  EXPECT_FALSE(known.may_renew("a", "ff"));
  EXPECT_THAT(known.ended_serials(), ElementsAre("ff"));
  EXPECT_EQ(valid_passwords("a:x\nb:y\n", known), "b:y\n");
  EXPECT_EQ(losses(known), "a 1 0\n");
}

TEST_F(Registers, ClocksThatDifferDoNotUndoTheOperatorsOrder) {  // R4
  invite("01", 5000);
  EXPECT_EQ(enrol("01", "k1", 5001), "");
  known.add(known.revoke("a", at(30)));
  EXPECT_THAT(known.may_renew("a", "01").error().what, HasSubstr("revoked"));
  EXPECT_THAT(enrol("01", "k1", 5002), HasSubstr("revoked code"));
  invite("02", 10);
  EXPECT_THAT(access_list("", known), HasSubstr("user a\ntopic deny #"));
  EXPECT_EQ(enrol("02", "k2", 20), "");
  EXPECT_EQ(access_list("", known), "");
  EXPECT_THAT(known.ended_serials(), ElementsAre("01"));
}

TEST_F(Registers, AServerThatMissedAnEnrolmentRenewsUnlessItKnowsARevocation) {
  EXPECT_TRUE(known.may_renew("a", "01"));
  EXPECT_FALSE(known.may_renew("gateway", "01"));
  known.add(known.revoke("a", at(30)));
  EXPECT_EQ(known.may_renew("a", "01").error().code, Code::not_found);
  EXPECT_THAT(access_list("", known), HasSubstr("user a\ntopic deny #"));
}

TEST_F(Registers, TheOrderOfFactsDoesNotMatterAndNoSerialComesBack) {  // R1, R3
  invite("01", 10);
  enrol("01", "k1", 11);
  known.add(known.revoke("a", at(12)));
  invite("02", 13);
  enrol("02", "k2", 14);
  known.add(known.announce({"log1", "log1:1", {}}, at(1)));
  known.add(known.forget("log1", at(1)));
  std::vector<Fact> facts(known.facts().begin(), known.facts().end());
  std::ranges::sort(facts);
  do {
    Register other;
    for (const Fact& fact : facts) {
      const auto before = other.ended_serials();
      other.add(fact);
      ASSERT_TRUE(std::ranges::includes(other.ended_serials(), before));
    }
    ASSERT_THAT(other.ended_serials(), ElementsAre("01"));
    ASSERT_EQ(other.sites().at("a").current()->key, "k2");
    ASSERT_THAT(other.servers(), IsEmpty());
  } while (std::ranges::next_permutation(facts).found);
}

TEST_F(Registers, ANameThatIsInvitedAgainKeepsItsSite) {
  known.add(*known.invite({"a", "01", "west", "log1", seconds(100)}, at(10)));
  invite("02", 20);
  EXPECT_EQ(known.sites().at("a").pending()->site, "west");
}

TEST_F(Registers, AServersNamesOutliveIt) {
  known.add(known.announce({"log1", "log1:1", {"log1", "mqtt"}}, at(1)));
  known.add(known.announce({"log1", "log1:1", {"log1"}}, at(2)));
  known.add(known.forget("log1", at(3)));
  EXPECT_THAT(known.hosts(), ElementsAre("log1", "mqtt"));
}

TEST_F(Registers, RenewalRecordsAnEnrolmentThatABackupLacks) {
  known.add(*known.missing_enrolment("a", {"01", "k1"}, at(10)));
  EXPECT_FALSE(known.missing_enrolment("a", {"01", "k1"}, at(11)));
  invite("02", 20);
  known.add(*known.missing_enrolment("a", {"02", "k2"}, at(30)));
  EXPECT_THAT(enrol("02", "k3", 31), HasSubstr("used code"));
  EXPECT_THAT(known.ended_serials(), ElementsAre("01"));
}

TEST(SiteNames, CannotBeThoseOfTheServersPrograms) {
  for (const char* name :
       {"gateway", "monitor", "gateway-0123456789abcdef", "edgelog@supervisor", "a/b", "+", "", "a\nb"})
    EXPECT_FALSE(check_site_name(name)) << name;
  EXPECT_TRUE(check_site_name("gateway-north"));
}

TEST(ImportedRules, LoseTheEntryOfEachSiteAndKeepTheOperatorsOwn) {
  const std::string rules = imported_rules("user a\ntopic read edgelog/1/topics\n\nuser mine\ntopic read site/#\n");
  EXPECT_THAT(rules, testing::StartsWith("\nuser mine\ntopic read site/#\n"));
  EXPECT_THAT(rules, HasSubstr("\npattern read edgelog/1/topics\n"));
}

struct RegisterOnDisk : testing::Test {
  ~RegisterOnDisk() override { std::filesystem::remove(path); }
  void write(std::string_view text) const { std::ofstream(path) << text; }
  static std::string states(RegisterFile& file) {
    std::string out;
    const Status status = file.locked([&](const Register& known) {
      for (const auto& [name, site] : known.sites()) out += name + (site.is_locked_out() ? ":revoked " : ":ok ");
      return Ok{};
    });
    return status ? out : status.error().what;
  }
  const std::string path = testing::TempDir() + "register-" + text::hex(random_bytes(8));
  const std::string version_1 =
      "edgelog register 1\n"
      "65438e9d import name=a&serial=ff\n"
      "0d9d4f05 future what=unknown\n"
      "e468e4ea revoke name=a&at=5\n";
};

TEST_F(RegisterOnDisk, DropsATornLineAndSharesWhatAnotherProcessAdds) {
  write(version_1 + "0123abcd revoke na");
  RegisterFile one(path), other(path);
  EXPECT_EQ(states(one), "a:revoked ");
  ASSERT_TRUE(other.locked([&](const Register&) { return other.append({Register::imported("b", "")}); }));
  EXPECT_EQ(states(one), "a:revoked b:ok ");
  EXPECT_FALSE(other.locked([&](const Register&) { return other.append({"two\nlines"}); }));
}

TEST_F(RegisterOnDisk, RefusesADamagedLineAndANewerVersion) {
  write(std::string(version_1).replace(version_1.size() - 7, 1, "b"));
  RegisterFile damaged(path), newer(path);
  EXPECT_THAT(states(damaged), HasSubstr(":4: damaged"));
  EXPECT_THAT(states(damaged), HasSubstr(":4: damaged"));
  write("edgelog register 2\n");
  EXPECT_THAT(states(newer), HasSubstr("newer version"));
  EXPECT_EQ(*io::read_file(path), "edgelog register 2\n");
}

}  // namespace
}  // namespace edgelog::enrol
