#include "enrol/core/access_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "enrol/adapters/authority.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

std::string text_or_error(const Result<std::string>& result) { return result ? *result : result.error().what; }

TEST(AccessFiles, RulesAsEditorsSaveThemGetMosquittosSpelling) {
  EXPECT_EQ(
      text_or_error(checked_rules("\xef\xbb\xbf# a\r\n\tuser  j\xc3\xbcrgen b \r\n\r\n  # b\ntopic\tread\t$SYS/#\n"
                                  "topic a/+/b\ntopic deny #\npattern write door 1/%u",
                                  "acl")),
      "user j\xc3\xbcrgen b\ntopic read $SYS/#\ntopic readwrite a/+/b\ntopic deny #\npattern write door 1/%u\n");
  EXPECT_TRUE(checked_rules(new_rules() + version_rule("00"), "acl"));
}

TEST(AccessFiles, ABadRuleIsNamedByItsLine) {
  for (const std::string line : {"topic raed $SYS/#", "topic", "topic read", "user", "Topic read a", "topics a",
                                 "topic read a/#/b", "topic read a#", "pattern read a+/b", "topic read a # why",
                                 "user b # who", "topic read #/", "user \xfc", "topic read a\x01"})
    EXPECT_THAT(text_or_error(checked_rules("user a\n\n" + line + "\n", "acl")), testing::StartsWith("acl:3: expected"))
        << line;
  EXPECT_FALSE(checked_rules("topic read " + std::string(300, '/'), "acl"));
  EXPECT_FALSE(checked_rules("# nothing\n", "acl"));
}

TEST(AccessFiles, ARuleThatMosquittoWouldMisreadIsRefused) {
  for (const std::string line :
       {"topic deny\u00a0a/#", "topic deny a\u200b", "user b\u00a0", "topic deny \"a/b\"", "user \u201cb\u201d",
        "topic deny read a/#", "topic read write a", "topic deny a/%u/#"})
    EXPECT_THAT(text_or_error(checked_rules("user a\n" + line, "acl")), testing::StartsWith("acl:2: expected")) << line;
  EXPECT_TRUE(checked_rules("# \u00a0\nuser o'brien\ntopic deny read\ntopic read read/a\ntopic read a/5%up", "acl"));
}

TEST(AccessFiles, WithSettingsForEachListenerEachNeedsTheRules) {
  const std::string listeners = "listener 1\npassword_file /m/passwd\nacl_file /m/acl\nlistener 2\n";
  EXPECT_TRUE(check_safeguards(listeners, "/m", "conf"));
  const Status checked = check_safeguards("per_listener_settings true\n" + listeners, "/m", "conf");
  ASSERT_FALSE(checked);
  EXPECT_THAT(checked.error().what, testing::HasSubstr("acl_file /m/acl\" for port 2"));
  EXPECT_TRUE(check_safeguards("per_listener_settings true\n" + listeners + "acl_file /m/acl\n", "/m", "conf"));
}

TEST(AccessFiles, OnlyHashedPasswordsPassAndEachUserHasOne) {
  const std::string good = password_line("a", "secret");
  EXPECT_EQ(text_or_error(checked_passwords("# first\r\n" + good, "passwd")), good);
  for (const std::string& line : {std::string("b:secret"), std::string("b"), "b" + good.substr(1, 100), good}) {
    EXPECT_THAT(text_or_error(checked_passwords(good + line, "passwd")), testing::StartsWith("passwd:2: expected"));
    EXPECT_EQ(usable_passwords(good + line), good);
  }
}

TEST(AccessFiles, AConfigurationMustKeepItsSafeguards) {
  const std::string conf = new_conf("/m", {});
  EXPECT_TRUE(check_safeguards(conf, "/m", "conf"));
  for (const std::string option : {"acl_file", "password_file", "crlfile"}) {
    std::string without = conf;
    const Status checked = check_safeguards(without.insert(conf.find(option), "# "), "/m", "conf");
    ASSERT_FALSE(checked);
    EXPECT_THAT(checked.error().what, testing::HasSubstr(option));
  }
  const std::string more = with_listener_like(conf, find_listener(conf, true).value(), 443);
  EXPECT_EQ(listener_on_port(more, 443).value().options, listener_on_port(more, 8883).value().options);
}

}  // namespace
}  // namespace edgelog::enrol
