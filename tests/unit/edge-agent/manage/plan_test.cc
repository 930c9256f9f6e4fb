#include "edge-agent/manage/plan.h"

#include <gmock/gmock.h>

#include "edge-agent/manage/shown_settings.h"
#include "edge-agent/manage/stored_topics.h"

namespace edgelog::agent {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr const char* own_file = R"(id = "a1"
uplink.password = "uplink-secret"
uplink.proxy = "http://user:proxy-secret@127.0.0.1:1"
manage.servers = ["127.0.0.1:2000"]
[[input]]
name = "site"
mapping = "zigbee2mqtt-2"
user = "agent"
password = "hub-secret"
[[input]]
name = "web"
kind = "http"
listen = "127.0.0.1:8080"
token = "web-secret"
)";
constexpr const char* one_rule = "[[topic]]\npattern = 'd/{device}'\n";

class PlanTest : public testing::Test {
 protected:
  PlanTest() {
    describe_settings(settings, own);
    const Status read = settings.read(*config::Document::from_text(own_file, "agent.toml"), {});
    EXPECT_TRUE(read) << read.error().what;
    running = own_plan(own);
  }
  Result<Plan> plan(const std::string& text, const std::string& mapping = one_rule) const {
    const std::string file = "mapping = 1\nname = 'm'\n" + mapping + "[[topic.event]]\nstream = 'doors'\n";
    return make_plan(own, running, {"b", text, {{"m.toml", file}}, {{"evil", "x\"\npassword_file = \"/etc/shadow"}}});
  }
  std::string refusal(const std::string& text, const std::string& mapping = one_rule) const {
    const auto made = plan(text, mapping);
    return made ? "accepted" : made.error().what;
  }

  AgentConfig own;
  config::Settings settings{{"edgelog-agent", "", {}}};
  Plan running;
};

TEST_F(PlanTest, EveryStoredTopicNeedsARuleAFilterOrAnIgnore) {
  using Topics = std::vector<std::string>;
  const std::string web = "[[input]]\nname = 'web'\nmapping = 'm.toml'\n",
                    doors = "[[topic]]\npattern = 'events/doors/{device}'\n";
  StoredTopics stored;
  const auto dropped = [&](const std::string& settings, const std::string& mapping, const Topics& streams = {}) {
    return StoredTopics::decode(stored.encode()).dropped(running, *plan(settings, mapping), streams);
  };
  stored.add("web", "events/doors/front");
  EXPECT_EQ(dropped(web, doors, {"doors", "edgelog.gaps"}), Topics{});
  stored.add("web", "events/alarms/\"cellar\"");
  stored.add("site", "zigbee2mqtt/leak");
  EXPECT_EQ(dropped(web, doors), Topics{"events/alarms/\"cellar\""});
  EXPECT_EQ(dropped(web, "[[topic]]\npattern = 'events/alarms/{device}'\nignore = true\n" + doors), Topics{});
  EXPECT_EQ(dropped("[[input]]\nname = 'site'\nfilters = ['zigbee2mqtt/front']\n", doors), Topics{"zigbee2mqtt/leak"});
  EXPECT_EQ(dropped(web, doors, {"lifts"}), (Topics{"events/alarms/\"cellar\"", "events/lifts/#"}))
      << "a stream from before the list";
}

TEST_F(PlanTest, ABundleGetsTheIdentitiesOfAShippedMappingButAddsNone) {
  const std::string web = "[[input]]\nname = 'web'\nmapping = 'm.toml'\n", extension = "extends = 'telegraf'\n";
  EXPECT_EQ(refusal(web, extension + one_rule), "accepted");
  for (const std::string& head : {extension, std::string()})
    EXPECT_THAT(refusal(web, head + "[[identity]]\nhas = ['id']\n" + one_rule), HasSubstr("[[identity]] can change"));
}

TEST_F(PlanTest, NoBundleTouchesTheUplinkOrNamesAFile) {
  for (const char* text : {"id = 'a2'", "data = '/tmp'", "[uplink]\nhost = 'x'", "[manage]\nservers = ['x:1']"})
    EXPECT_THAT(refusal(text), HasSubstr("belongs in the site's own file")) << text;
  const std::string input = "[[input]]\nname = 'site'\n";
  for (const char* key : {"password", "password_file", "token_file", "ca_file", "key_file", "path", "session_expiry"})
    EXPECT_THAT(refusal(input + key + " = 'hidden'"), testing::AllOf(HasSubstr(key), Not(HasSubstr("hidden"))));
  for (const char* path : {"/etc/passwd", "../m.toml", "a/m.toml", "${evil}"}) {
    EXPECT_THAT(refusal(input + "mapping = '" + path + "'"), HasSubstr("b/bundle.toml:3: input[0].mapping: expected"));
    EXPECT_THAT(refusal(input + "time_zone = '" + path + "'"), HasSubstr("expected a time zone"));
  }
  EXPECT_THAT(refusal(input + "mapping = 'CMakeLists.txt'"), HasSubstr("no mapping \"CMakeLists.txt\" ships"));
  EXPECT_THAT(refusal(input + "mapping = 'ruff.toml'"), HasSubstr("the bundle has no such file"));
  EXPECT_THAT(refusal(input + "mapping = 'm.toml'", std::string("time.zone = '/etc/localtime'\n") + one_rule),
              HasSubstr("b/m.toml:3: time.zone"));
}

TEST_F(PlanTest, AnInputKeepsItsNameItsKindAndItsAddress) {
  EXPECT_THAT(refusal("[[input]]\nname = 'hub'\nmapping = 'zigbee2mqtt'"), HasSubstr("an input keeps its name"));
  EXPECT_THAT(refusal("[[input]]\nname = 'www'\nkind = 'http'"), HasSubstr("names are fixed"));
  EXPECT_THAT(refusal("[[input]]\nname = 'web'\nkind = 'mqtt'"), HasSubstr("its kind is \"http\""));
  EXPECT_THAT(refusal("[[input]]\nname = 'web'\nlisten = '0.0.0.0:8080'"), HasSubstr("another address"));
  EXPECT_THAT(refusal("[[input]]\nname = 'site'\nport = 2000"), HasSubstr("another address"));
  running = *plan("[[input]]\nname = 'added'\nmapping = 'm.toml'");
  EXPECT_THAT(refusal("[[input]]\nname = 'other'\nmapping = 'm.toml'"), HasSubstr("an input keeps its name"));
  EXPECT_THAT(refusal("[[input]]\nname = 'added'\nmapping = 'm.toml'\nport = 2000"), HasSubstr("another name"));
  EXPECT_EQ(plan("")->inputs.size(), 2U);
}

TEST_F(PlanTest, ALoginGoesOnlyToItsOwnServer) {
  const std::string added = "[[input]]\nname = 'added'\nmapping = 'm.toml'\n";
  EXPECT_EQ(plan(added)->inputs.back().password, "hub-secret");
  EXPECT_EQ(plan(added + "port = 2000")->inputs.back().password, "");
  EXPECT_THAT(refusal(added + "port = 2001"), HasSubstr("allows no input at 127.0.0.1:2001"));
}

TEST_F(PlanTest, AMappingCannotPublishRenumberOrDisclose) {
  const std::string input = "[[input]]\nname = 'site'\nmapping = 'm.toml'";
  const std::string confirms = std::string(one_rule) + "confirm = 'door/open'\n";
  EXPECT_THAT(refusal(input, confirms), HasSubstr("a new `confirm` topic"));
  EXPECT_THAT(refusal("[[input]]\nname = 'site'\nmapping = 'nordwijk'"), HasSubstr("confirmations"));
  EXPECT_THAT(refusal(input, std::string("source = { kind = 'numbered', number = 'state' }\n") + one_rule),
              HasSubstr("[source] can change only in the site's file"));
  EXPECT_THAT(plan(input)->inputs.front().mapping.secrets, testing::Contains("*pin_code"));
}

TEST_F(PlanTest, NoStreamDropsSoonerThanTheSitesFileSays) {
  for (const char* line : {"when_full = 'drop-oldest'", "when_full = 'drop-newest'", "age = '1d'"})
    EXPECT_THAT(refusal(std::string("[stream.doors]\n") + line), HasSubstr("would drop events")) << line;
  for (const char* line : {"bytes = 100", "bytes = '8MiB'"})
    EXPECT_THAT(refusal(std::string("[stream.doors]\n") + line), HasSubstr("bytes: expected at least 256MiB")) << line;
  EXPECT_THAT(refusal("[stream.doors]\nlinger = '2h'"), HasSubstr("at most 1h"));
  EXPECT_THAT(refusal("[stream.'edgelog.gaps']\npriority = 1"), HasSubstr("a topic for events"));
  EXPECT_EQ(plan("[stream.doors]\nbytes = '1GiB'")->streams.at("doors").bytes_max, 1 << 30);
}

TEST_F(PlanTest, CopiesStayNoLongerThanASiteThatShortenedTheirTimeAllows) {
  EXPECT_EQ(plan("[stream.doors]\nkeep_delivered = '0s'")->streams.at("doors").keep_delivered, Duration{0});
  EXPECT_EQ(refusal("[stream.doors]\nkeep_delivered = '7d'"), "accepted");
  own.core.streams["doors"].keep_delivered = seconds(3600);
  EXPECT_THAT(refusal("[stream.doors]\nkeep_delivered = '2h'"), HasSubstr("keep_delivered: expected at most 1h"));
}

TEST_F(PlanTest, NoOtherFormOfPayloadGetsAroundTheSecrets) {
  const std::string input = "[[input]]\nname = 'site'\nmapping = 'm.toml'";
  for (const char* form : {"payload = 'binary'\n", "columns = ['all']\n"}) {
    EXPECT_THAT(refusal(input, std::string("[[topic]]\npattern = 'zigbee2mqtt/{device}'\n") + form),
                HasSubstr("secrets would not be found"));
    EXPECT_EQ(refusal(input, std::string(one_rule) + form), "accepted");
  }
}

TEST_F(PlanTest, AnInputOfTheSiteCannotTakeAnothersTopics) {
  own.inputs.push_back(plan("[[input]]\nname = 'second'\nmapping = 'm.toml'")->inputs.back());
  running = own_plan(own);
  const std::string second = "[[input]]\nname = 'second'\n";
  EXPECT_THAT(refusal(second + "filters = ['#']"), HasSubstr("input site reads zigbee2mqtt/"));
  EXPECT_THAT(refusal(second + "mapping = 'zigbee2mqtt'"), HasSubstr("events would come twice"));
  own.inputs.back().filters = {"#"};
  running = own_plan(own);
  EXPECT_EQ(refusal(second + "filters = ['#']"), "accepted");
}

TEST_F(PlanTest, ABundleIsTestedOnlyAsFarAsItsLeastBusyChangedInput) {
  const MessagesByInput mapped{{"site", 40}, {"web", 2}};
  Plan next = running;
  EXPECT_EQ(testing_messages(running, next, mapped), 42U);
  next.inputs[0].time_zone = "Europe/Amsterdam";
  EXPECT_EQ(testing_messages(running, next, mapped), 40U);
  next.inputs[1].time_zone = "Europe/Amsterdam";
  EXPECT_EQ(testing_messages(running, next, mapped), 2U);
  EXPECT_EQ(testing_messages(running, next, {{"site", 40}}), 0U);
}

TEST_F(PlanTest, ACellIsReadAsSpreadsheetsSaveItOrNamed) {
  const auto with = [this](const std::string& cell) {
    const auto made = make_plan(own, running, {"b", "[[input]]\nname = 'site'\nport = '${hub}'", {}, {{"hub", cell}}});
    return made ? "accepted" : made.error().what;
  };
  EXPECT_EQ(with("1883.0"), "accepted");
  EXPECT_THAT(with("#N/A"), HasSubstr("sites.csv makes it \"#N/A\""));
}

TEST_F(PlanTest, TheShownSettingsHoldNoSecretAndAreABundle) {
  const auto no_file = config::Document::empty("flags");
  const std::string shown = shown_settings(own, running, nullptr, settings.sample(&no_file));
  EXPECT_THAT(shown, testing::AllOf(HasSubstr("127.0.0.1:1\""), Not(HasSubstr("-secret"))));
  EXPECT_EQ(refusal(shown), "accepted");
  EXPECT_THAT(without_secrets("uplink-secret proxy-secret hub-secret web-secret", own), Not(HasSubstr("secret")));
}

TEST_F(PlanTest, TheShownSettingsSetKeepDeliveredOnlyWhereItWasChosen) {
  const auto shown = [&](const std::string& line) {
    return shown_settings(own, *plan("[stream.doors]\n" + line), nullptr, "");
  };
  EXPECT_THAT(shown("priority = 1"),
              testing::AllOf(HasSubstr("\n# keep_delivered"), Not(HasSubstr("\nkeep_delivered"))));
  EXPECT_THAT(shown("keep_delivered = '1h'"), HasSubstr("\nkeep_delivered = \"1h\""));
  own.core.streams["doors"].keep_delivered = seconds(7LL * 24 * 3600);
  EXPECT_THAT(shown("keep_delivered = '3d'"), HasSubstr("\nkeep_delivered"));
}

TEST_F(PlanTest, NoBundleChangesWhoAnswersDevicesOrWhoMayLogIn) {
  InputConfig& input = own.inputs.front();
  input.kind = &proxy_kind;
  input.listen = {"0.0.0.0", 1883};
  input.answers_itself = true;
  running = own_plan(own);
  const std::string shown = shown_settings(own, running, nullptr, "");
  EXPECT_THAT(shown, HasSubstr("server = \"none\""));
  EXPECT_EQ(refusal(shown), "accepted");
  EXPECT_THAT(refusal("[[input]]\nname = 'site'\nserver = '127.0.0.1:1883'"), HasSubstr("at another address"));
  EXPECT_THAT(refusal("[[input]]\nname = 'site'\nusers_file = 'mine'"), HasSubstr("belongs in the site's own file"));
}

TEST_F(PlanTest, AMaskDoesNotTellThatAPasswordIsAnOrdinaryWord) {
  own.inputs.front().password = "mqtt";
  own.uplink_password = own.inputs.front().name;
  const std::string shown = shown_settings(own, own_plan(own), nullptr, "");
  EXPECT_EQ(without_secrets(shown, own), shown);
}

}  // namespace
}  // namespace edgelog::agent
