#include "common/release/packing.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/io/files.h"

namespace edgelog::release {
namespace {

// Bytes that do not compress.
std::string noise(std::size_t size, std::uint64_t state) {
  std::string bytes(size, '\0');
  for (char& byte : bytes)
    byte = static_cast<char>((state = state * 6364136223846793005U + 1442695040888963407U) >> 56);
  return bytes;
}

class Packing : public ::testing::Test {
 protected:
  Packing() {
    EXPECT_NE(::mkdtemp(folder.data()), nullptr);
    newer["libexec/agent"].content.insert(40'000, "a correction");
    newer["bin/start"].executable = false;
    newer["share/new file"] = {false, "new"};
    newer.erase("lib/old.so");
  }
  ~Packing() override { std::filesystem::remove_all(folder); }

  Status unpack_as(const std::string& name, const std::string& download, const TreeDigest& expected,
                   const std::string& base = "") const {
    TRY(io::replace_file(folder + "/download", download));
    return unpack_to_folder({folder + "/download", base.empty() ? "" : folder + "/" + base, folder + "/" + name},
                            expected);
  }

  std::string folder = ::testing::TempDir() + "packing.XXXXXX";
  const Tree older{{"bin/start", {true, "#!/bin/sh\n"}},
                   {"empty", {}},
                   {"lib/kept.so", {true, noise(20'000, 1)}},
                   {"lib/old.so", {true, noise(1'000, 2)}},
                   {"libexec/agent", {true, noise(100'000, 3)}}};
  Tree newer = older;
};

TEST_F(Packing, TheDigestIsThatOfTheDocumentedListing) {
  // printf 'x %s a/b\n' $(printf hello | sha256sum | cut -c1-64) | sha256sum
  EXPECT_EQ(digest_of({{"a/b", {true, "hello"}}}),
            (TreeDigest{"e60b0ea1ce9be61f1aba74f74948bcafb0bf762762be2c031db449768e61089e", 5}));
}

TEST_F(Packing, ADifferenceIsSmallAndGivesTheSameFiles) {
  const std::string difference = pack(newer, older);
  EXPECT_LT(difference.size(), 500U);
  const auto unpacked = unpack(difference, older, digest_of(newer));
  ASSERT_TRUE(unpacked) << unpacked.error().what;
  EXPECT_EQ(*unpacked, newer);
  ASSERT_TRUE(unpack_as("older", pack(older), digest_of(older)));
  ASSERT_TRUE(unpack_as("newer", difference, digest_of(newer), "older"));
  EXPECT_EQ(*digest_of_folder(folder + "/newer"), digest_of(newer));
  EXPECT_EQ(*digest_of_folder(folder + "/older/"), digest_of(older));
}

TEST_F(Packing, ADifferenceToOtherFilesIsRefused) {
  for (const char* path : {"libexec/agent", "lib/kept.so"}) {
    Tree damaged = older;
    damaged[path].content[7] ^= 1;
    EXPECT_FALSE(unpack(pack(newer, older), damaged, digest_of(newer))) << path;
  }
}

TEST_F(Packing, NoChangedOrMissingByteGivesOtherFiles) {
  const std::string download = pack(newer, older);
  const TreeDigest digest = digest_of(newer);
  for (std::size_t at = 0; at < download.size(); ++at) {
    EXPECT_FALSE(unpack(download.substr(0, at), older, digest)) << at;
    std::string changed = download;
    changed[at] ^= 0x10;
    const auto unpacked = unpack(changed, older, digest);
    EXPECT_TRUE(!unpacked || *unpacked == newer) << at;
  }
}

TEST_F(Packing, NothingIsWrittenOutsideTheFolderOrBeyondTheSignedSize) {
  for (const std::string path : {"../out", "/out", "a/../../out", "a//b", "a/", "."}) {
    const Tree tree{{path, {false, "x"}}};
    EXPECT_FALSE(unpack_as("target", pack(tree), digest_of(tree))) << path;
  }
  EXPECT_FALSE(unpack_as("target", pack({{"large", {false, std::string(1 << 20, 'x')}}}), digest_of(older)));
  EXPECT_FALSE(io::file_exists(folder + "/out"));
  EXPECT_FALSE(io::file_exists(folder + "/target"));
}

TEST_F(Packing, AFolderWithAnAddedFileOrALinkIsAnotherFolder) {
  ASSERT_TRUE(unpack_as("older", pack(older), digest_of(older)));
  ASSERT_TRUE(io::replace_file(folder + "/older/lib/added.so", ""));
  EXPECT_NE(*digest_of_folder(folder + "/older"), digest_of(older));
  std::filesystem::create_directory_symlink("..", folder + "/older/link");
  EXPECT_EQ(digest_of_folder(folder + "/older").error().code, Code::corrupt);
  EXPECT_EQ(digest_of_folder(folder + "/absent").error().code, Code::not_found);
}

}  // namespace
}  // namespace edgelog::release
