#include "edge-agent/upgrade/adapters/copies.h"

#include <gmock/gmock.h>

#include <filesystem>

#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/release/tree.h"
#include "edge-agent/upgrade/adapters/program.h"
#include "edge-agent/upgrade/download_pace.h"

namespace edgelog::upgrade {
namespace {

// A site that has applied 0.7.0.
class TwoCopies : public testing::Test {
 protected:
  static constexpr std::int64_t plenty = std::int64_t{5} << 30;

  static std::string new_folder() {
    std::string path = testing::TempDir() + "edgelog-copies-XXXXXX";
    EXPECT_NE(::mkdtemp(path.data()), nullptr);
    return path;
  }
  TwoCopies() {
    for (const std::string& copy : {first, spare}) {
      EXPECT_TRUE(io::make_folder(copy + "/bin"));
      EXPECT_TRUE(io::replace_file(copy + "/bin/edgelog-agent", "program", 0755));
    }
    const fleet::Release signed_files{applied.good, std::string(own_processor), digest.sha256, digest.bytes};
    applied.good_release = enrol::sign_document(key, fleet::encode(signed_files));
    EXPECT_TRUE(copies.save(applied));
  }
  ~TwoCopies() override { std::filesystem::remove_all(data); }

  Result<Files> check(Role role = Role::good) const { return copies.check(role, applied.good, applied.good_release); }
  Start start() const { return {Role::good, applied.good, *check()}; }
  bool is_intact(const std::string& copy) const {
    const auto found = release::digest_of_folder(copy);
    return found && *found == digest;
  }

  const std::string data = new_folder(), first = data + "/upgrade/0.7.0-1", spare = data + "/upgrade-spare/0.7.0-1";
  const release::TreeDigest digest = release::digest_of({{"bin/edgelog-agent", {true, "program"}}});
  const enrol::Key key = enrol::Key::generate();
  const Copies copies{data, {&key, 1}};
  State applied{.good = {"0.7.0", 1}, .serial = 5, .phase = Phase::applied};
};

TEST_F(TwoCopies, EachKindOfDamageToEitherIsRepairedFromTheOther) {
  namespace fs = std::filesystem;
  const std::function<void(const fs::path&)> damages[] = {
      [](const fs::path& copy) { fs::resize_file(copy / "bin/edgelog-agent", 3); },
      [](const fs::path& copy) { fs::remove(copy / "bin/edgelog-agent"); },
      [](const fs::path& copy) { fs::permissions(copy / "bin/edgelog-agent", fs::perms::owner_read); },
      [](const fs::path& copy) { fs::create_symlink("bin", copy / "link"); },
      [](const fs::path& copy) { fs::remove_all(copy.parent_path()); }};
  for (const auto& damage : damages)
    for (const std::string& copy : {first, spare}) {
      damage(copy);
      EXPECT_EQ(start().files.folder, copy == first ? spare : first);
      EXPECT_TRUE(copies.repair_files(start(), plenty));
      EXPECT_TRUE(is_intact(first) && is_intact(spare));
    }
}

TEST_F(TwoCopies, ATrialNeverRunsFromTheSpareFolder) {
  std::filesystem::remove_all(first);
  EXPECT_FALSE(check(Role::trial));
}

TEST_F(TwoCopies, AChangeToTheGoodVersionInEitherStateIsRepaired) {
  State other_version = applied, other_signature = applied;
  other_version.good.number = "0.6.0";
  other_signature.good_release.at(30) ^= 1;
  for (const std::string& text : {std::string(100, '\0'), encode(other_version), encode(other_signature)})
    for (const Folder& folder : {Folder(data), Folder::spare_in(data)}) {
      ASSERT_TRUE(io::replace_file(folder.at("state"), text));
      ASSERT_TRUE(copies.repair_state(copies.state()));
      EXPECT_EQ(folder.state().good, applied.good);
      EXPECT_EQ(folder.state().good_release, applied.good_release);
    }
}

TEST_F(TwoCopies, TheSpareOneYieldsToEventsAndReturnsWithTheRoom) {
  copies.give_spare_back(start());
  EXPECT_FALSE(io::file_exists(spare));
  EXPECT_THAT(copies.repair_files(start(), spare_bytes).error().what, testing::HasSubstr("33 MiB of free space"));
  EXPECT_FALSE(io::file_exists(spare));
  EXPECT_TRUE(copies.repair_files(start(), plenty));
  EXPECT_TRUE(is_intact(spare));
}

TEST_F(TwoCopies, NeitherTheLastIntactOneNorTheRunningOneYields) {
  const Start from_first = start();
  std::filesystem::remove_all(first);
  copies.give_spare_back(from_first);
  ASSERT_TRUE(is_intact(spare));
  const Start from_spare = start();
  ASSERT_TRUE(copies.repair_files(from_spare, plenty));
  copies.give_spare_back(from_spare);
  EXPECT_TRUE(is_intact(spare));
}

}  // namespace
}  // namespace edgelog::upgrade
