#include "cli/fleet/folder.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace edgelog::ops::cli {
namespace {

using testing::HasSubstr;

class FolderTest : public testing::Test {
 protected:
  FolderTest() {
    EXPECT_NE(mkdtemp(path.data()), nullptr);
    std::filesystem::create_directory(path + "/b");
    write("b/bundle.toml", "[[input]]\nname = 'site'\nhost = '${Hub}'\nmapping = 'json'\n");
    write("sites.csv", "agent,bundle,hub\na1,b,10.0.0.1\n");
  }
  ~FolderTest() override { std::filesystem::remove_all(path); }
  void write(const std::string& name, const std::string& text) const { std::ofstream(path + "/" + name) << text; }
  std::string refusal(const std::string& name, const std::string& text) const {
    write(name, text);
    const auto sites = read_fleet_folder(path);
    return sites ? "accepted" : sites.error().what;
  }

  std::string path = (std::filesystem::temp_directory_path() / "edgelog-fleet-XXXXXX").string();
};

TEST_F(FolderTest, TheTableIsReadAsSpreadsheetsSaveIt) {
  std::string utf16 = "\xff\xfe";
  for (const char c : std::string("agent\tbundle\thub\ttown\r\na1\tb\th\tK\xf6ln\r\n")) utf16 += {c, '\0'};
  for (const std::string& text :
       {std::string("agent,bundle,hub,town\na1,b,h,K\u00f6ln"),
        std::string("\xef\xbb\xbf"
                    "Agent;Bundle;Hub;Town\r\na1;b;h;K\u00f6ln\r\n;;;\r\n"),
        std::string("sep=;\r\nagent;bundle;hub;town\r\n\"a1\";b; h ;K\u00f6ln\r\n"),
        std::string("Our sites,,,,\n,,,,\ntown,hub,agent ,bundle,\nK\u00f6ln,h,a1,b,\n"), utf16}) {
    write("sites.csv", text);
    const auto sites = read_fleet_folder(path);
    ASSERT_TRUE(sites) << sites.error().what;
    ASSERT_EQ(sites->size(), 1U);
    EXPECT_EQ(sites->front().row.agent, "a1");
    EXPECT_EQ(sites->front().row.labels, (fleet::Labels{{"bundle", "b"}, {"hub", "h"}, {"town", "K\u00f6ln"}}));
  }
  write("sites.csv", "agent,bundle,hub,town\na1,b,h,K\xf6ln\n");
  EXPECT_THAT(read_fleet_folder(path).error().what, testing::EndsWith("is not UTF-8; save the file as UTF-8"));
}

TEST_F(FolderTest, OnlyWhatABundleUsesChangesItsDigest) {
  write("sites.csv", "agent,bundle,hub,town\na1,b,h,x\na2,b,h,y\na3,b,g,y\na4,,,z\n");
  const auto sites = *read_fleet_folder(path);
  EXPECT_EQ(sites[0].digest, sites[1].digest);
  EXPECT_NE(sites[0].digest, sites[2].digest);
  EXPECT_EQ(sites[3].bundle, nullptr);
  write("b/bundle.toml", "\xef\xbb\xbf[[input]]\r\nname = 'site'\r\nhost = '${Hub}'\r\nmapping = 'json'\r\n");
  EXPECT_EQ(read_fleet_folder(path)->front().digest, sites[0].digest);
}

TEST_F(FolderTest, AMistakeInTheTableIsNamedWithFileAndLine) {
  const std::string head = "agent,bundle,hub\na1,b,h\n";
  EXPECT_THAT(refusal("sites.csv", head + "a1,b,h\n"), HasSubstr("sites.csv:3: a1 is listed at"));
  EXPECT_THAT(refusal("sites.csv", head + "Site 2,b,h\n"), HasSubstr("sites.csv:3: agent: expected"));
  EXPECT_THAT(refusal("sites.csv", head + "a2,../b,h\n"), HasSubstr("sites.csv:3: bundle: expected"));
  EXPECT_THAT(refusal("sites.csv", head + "a2,b,h,x\n"), testing::EndsWith("sites.csv:3: 4 cells, expected 3"));
  EXPECT_THAT(refusal("sites.csv", head + "a2,c,h\n"),
              testing::AllOf(HasSubstr("c/bundle.toml"), HasSubstr("sites.csv:3")));
  EXPECT_THAT(refusal("sites.csv", head + "a2,b,\n"),
              testing::AllOf(HasSubstr("bundle.toml:3"), HasSubstr("sites.csv:3")));
  EXPECT_THAT(refusal("sites.csv", "name,bundle\na1,b\n"), HasSubstr("sites.csv:1: no column \"agent\""));
  EXPECT_THAT(refusal("sites.csv", "agent,bundle,x,X\na1,,1,2\n"), HasSubstr("sites.csv:1: there are two columns"));
  EXPECT_THAT(refusal("sites.csv", "agent,bundle\n"), HasSubstr("found none"));
}

TEST_F(FolderTest, AMistakeInABundleIsNamedWithFileAndLine) {
  const std::string input = "[[input]]\nname = 'site'\n";
  EXPECT_THAT(refusal("b/bundle.toml", input + "maping = 'json'"), HasSubstr("b/bundle.toml:3"));
  EXPECT_THAT(refusal("b/bundle.toml", input + "mapping = 'jsno'"), HasSubstr("b/bundle.toml:2: no mapping \"jsno\""));
  EXPECT_THAT(refusal("b/bundle.toml", input + "filters = ['a/#/b']"), HasSubstr("b/bundle.toml:2: filters"));
  EXPECT_THAT(refusal("b/bundle.toml", input + "\n[uplink]\nhost = 'x'"), HasSubstr("no `uplink` (line 4)"));
  EXPECT_THAT(refusal("b/bundle.toml", input + "mapping = 'm.toml'"), HasSubstr("b/bundle.toml:2: mapping: "));
  EXPECT_THAT(refusal("b/m.toml", "mapping = 1\nname = 'm'\n[[topic]]\npattern = 'a/+'\n"), HasSubstr("b/m.toml:4"));
  EXPECT_THAT(refusal("b/bundle.toml", "#" + std::string(70'000, 'x')), HasSubstr("at most 64 KiB"));
}

}  // namespace
}  // namespace edgelog::ops::cli
