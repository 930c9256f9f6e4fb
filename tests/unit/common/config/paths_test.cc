#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "common/config/kafka.h"
#include "common/config/settings.h"

namespace edgelog::config {
namespace {

// Runs in `root`/work, with the configuration in `root`/etc.
class RelativePaths : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* folder : {"work", "etc"}) std::filesystem::create_directories(root / folder);
    std::filesystem::current_path(root / "work");
  }
  void TearDown() override {
    std::filesystem::current_path(before);
    std::filesystem::remove_all(root);
  }
  std::string write(const std::string& path, const std::string& text = "secret\n") const {
    std::ofstream(root / path) << text;
    return root / path;
  }

  const std::filesystem::path before = std::filesystem::current_path();
  const std::filesystem::path root = std::filesystem::temp_directory_path() / ("paths-" + std::to_string(::getpid()));
};

TEST_F(RelativePaths, AreFoundInTheWorkingDirectoryThenBesideTheFile) {
  const std::string beside = write("etc/beside");
  write("etc/both");
  write("work/both");
  const auto document = Document::from_file(write("etc/x.toml", "a = 'beside'\nb = 'both'\nc = 'nowhere'\n"));
  EXPECT_EQ(document->root().file("a"), beside);
  EXPECT_EQ(document->root().file("b"), "both");
  EXPECT_EQ(document->root().file("c"), "nowhere");
  EXPECT_EQ(document->root().file("absent"), "");
}

TEST_F(RelativePaths, OfFlagsDefaultsAndWhatIsCreatedStay) {
  const std::string beside = write("etc/p");
  std::string key, flagged, data, unset = "p";
  std::vector<std::string> inputs;
  Settings settings({"edgelog-x", "Does x.", {}});
  settings.add("tls.key_file", key, "", "");
  settings.add("token_file", flagged, "", "");
  settings.add("ca_file", unset, "", "");
  settings.add("data", data, "", "");
  settings.add("input", inputs, "", "").names_files = true;
  const auto document = Document::from_file(write("etc/x.toml", "data = 'p'\ninput = ['p']\ntls.key_file = 'p'\n"));
  ASSERT_TRUE(settings.read(*document, {{"token_file", "p"}}));
  EXPECT_EQ(key, beside);
  EXPECT_EQ(inputs, std::vector{beside});
  EXPECT_EQ((std::vector{flagged, data, unset}), std::vector<std::string>(3, "p"));
}

TEST_F(RelativePaths, OfKafkaPropertiesAreFoundBesideTheirOwnFile) {
  const std::string ca = write("etc/ca.pem");
  write("etc/password");
  KafkaProperties properties;
  ASSERT_TRUE(read_kafka_file(
      write("etc/kafka.toml", "[kafka]\n'sasl.password_file' = 'password'\n'ssl.ca.location' = 'ca.pem'\n"),
      properties));
  EXPECT_EQ(properties, (KafkaProperties{{"sasl.password", "secret"}, {"ssl.ca.location", ca}}));
}

}  // namespace
}  // namespace edgelog::config
