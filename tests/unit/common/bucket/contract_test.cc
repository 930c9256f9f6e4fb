// What every bucket promises. The tests use a folder, or the store whose settings are in the file that
// EDGELOG_TEST_BUCKET names; tests/e2e/bucket_test.py runs them against real servers.
#include <fcntl.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "common/bucket/credentials.h"
#include "common/bucket/key_source.h"
#include "common/bucket/open.h"
#include "common/bucket/probe.h"
#include "common/bucket/retrying.h"
#include "common/bucket/version_watch.h"
#include "common/config/table.h"
#include "common/io/process.h"

namespace edgelog::bucket {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

template <class T>
T granted(Answer<T> answer) {
  if (!answer) throw std::runtime_error(answer.error().text());
  return std::move(*answer);
}

class Contract : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(scratch);
    settings.url = scratch + "/objects";
    if (const char* file = std::getenv("EDGELOG_TEST_BUCKET")) {
      settings = read_settings(config::Document::from_file(file)->root());
      settings.url += fmt::format("/{:x}", io::random_seed());
    }
    granted(prepare(settings));
    bucket = *open(settings);
  }
  void TearDown() override { std::filesystem::remove_all(scratch); }

  std::vector<std::string> keys(std::string_view prefix) const {
    std::vector<std::string> found;
    for (const Info& info : granted(list_all(*bucket, prefix))) found.push_back(info.key);
    return found;
  }

  const std::string scratch = fmt::format("{}edgelog-bucket-{:x}", testing::TempDir(), io::random_seed());
  Settings settings;
  std::shared_ptr<Bucket> bucket;
};

TEST_F(Contract, ReturnsWhatWasPutUnderAwkwardKeys) {
  for (const std::string key : {"a/month=2026-12/x.parquet", "sp ace+plus%20&<>?#", "größe/温度", "empty"}) {
    const std::string bytes = key == "empty" ? "" : std::string("\0\r\n", 3) + key;
    const std::string etag = granted(bucket->put(key, bytes));
    const Object object = granted(bucket->get(key));
    EXPECT_EQ(object.bytes, bytes);
    EXPECT_EQ(object.info.etag, etag);
    const Info info = granted(bucket->head(key));
    EXPECT_EQ(std::tie(info.size, info.etag), std::tuple(bytes.size(), etag));
    EXPECT_GT(info.modified, WallMillis{0});
    const Page page = granted(bucket->list(key));
    ASSERT_EQ(page.objects.size(), 1U) << key;
    EXPECT_EQ(std::tie(page.objects[0].key, page.objects[0].size, page.objects[0].etag),
              std::tuple(key, bytes.size(), etag));
  }
}

TEST_F(Contract, CutsARangeAtTheEnd) {
  std::string bytes(3'000'000, 'x');
  bytes.replace(bytes.size() - 4, 4, "tail");
  granted(bucket->put("large", bytes));
  const Object middle = granted(bucket->get("large", Range{2'999'995, 3}));
  EXPECT_EQ(middle.bytes, "xta");
  EXPECT_EQ(middle.info.size, bytes.size());
  EXPECT_EQ(granted(bucket->get("large", Range{2'999'996, ~std::uint64_t{0}})).bytes, "tail");
  EXPECT_EQ(granted(bucket->get("large", Range{3'000'000, 1})).bytes, "");
  EXPECT_EQ(granted(bucket->get("large", Range{4'000'000, 1})).info.size, bytes.size());
  granted(bucket->put("empty", ""));
  EXPECT_EQ(granted(bucket->get("empty", Range{0, 10})).bytes, "");
}

TEST_F(Contract, RemovesTwiceAndThenMisses) {
  granted(bucket->put("a/b/c", "1"));
  granted(bucket->remove("a/b/c"));
  granted(bucket->remove("a/b/c"));
  EXPECT_TRUE(bucket->get("a/b/c").failed_with(Kind::missing));
  EXPECT_TRUE(bucket->head("a/b/c").failed_with(Kind::missing));
  EXPECT_THAT(keys(""), ElementsAre());
}

TEST_F(Contract, ListsByPrefixAcrossPages) {
  for (const char* key : {"a/1", "a.b", "a0", "ab/c/d", "b"}) granted(bucket->put(key, "1"));
  EXPECT_THAT(keys("a"), ElementsAre("a.b", "a/1", "a0", "ab/c/d"));
  EXPECT_THAT(keys("a/"), ElementsAre("a/1"));
  EXPECT_THAT(keys("ab/c"), ElementsAre("ab/c/d"));
  EXPECT_THAT(keys("c/"), ElementsAre());
  std::vector<std::string> many;
  for (int i = 0; i < 1010; ++i) many.push_back(fmt::format("many/{}/{:04}", i / 600, i));
  {
    std::vector<std::jthread> writers;
    for (std::size_t first = 0; first < 16; ++first)
      writers.emplace_back([&, first] {
        for (std::size_t i = first; i < many.size(); i += 16) EXPECT_TRUE(bucket->put(many[i], ""));
      });
  }
  EXPECT_FALSE(granted(bucket->list("many/")).next.empty());
  EXPECT_EQ(keys("many/"), many);
  EXPECT_EQ(granted(bucket->list("many/", "many/0/~")).objects.at(0).key, "many/1/0600");
  EXPECT_EQ(granted(bucket->list("many/", "many/0/0017-")).objects.at(0).key, "many/0/0018");
  EXPECT_TRUE(list_all(*bucket, "many/", {}, 1009).failed_with(Kind::refused));
}

TEST_F(Contract, OfRivalWritersOneWinsOrTheProbeSaysOtherwise) {
  const auto required = require_conditional_writes(*bucket);
  EXPECT_THAT(keys(""), ElementsAre());
  if (std::getenv("EDGELOG_TEST_BUCKET_OVERWRITES")) {
    EXPECT_THAT(required.error().text(), HasSubstr("ignores conditional writes"));
    return;
  }
  granted(required);
  if (!std::getenv("EDGELOG_TEST_BUCKET_MATCHES_ABSENT")) {
    EXPECT_TRUE(bucket->put("v", "0", Condition::if_match("abc")).failed_with(Kind::condition_failed));
  }
  Condition condition = Condition::if_absent();
  for (int round = 0; round < (is_s3(settings) ? 2 : 20); ++round) {
    std::atomic<int> winners{0};
    {
      std::vector<std::jthread> rivals;
      for (int i = 0; i < 3; ++i)
        rivals.emplace_back([&, i] { winners += bucket->put("v", fmt::format("{}{}", round, i), condition) ? 1 : 0; });
    }
    EXPECT_EQ(winners, 1) << round;
    condition = Condition::if_match(granted(bucket->head("v")).etag);
  }
}

TEST_F(Contract, RefusesKeysThatLeaveThePrefix) {
  for (const char* key : {"", "../x", "a/../../x", "/x", "a//b", "a/", ".drafts/x", "a\nb", "\xff"})
    EXPECT_TRUE(bucket->put(key, "1").failed_with(Kind::refused)) << key;
}

TEST_F(Contract, NamesAMissingBucketInEveryCall) {
  settings.url = is_s3(settings) ? "s3://absent/x" : scratch + "/unmounted";
  std::filesystem::create_directories(scratch + "/unmounted");
  bucket = *open(settings);
  EXPECT_EQ(bucket->put("a", "1").error().kind, Kind::missing_bucket);
  EXPECT_EQ(bucket->get("a").error().kind, Kind::missing_bucket);
  EXPECT_EQ(bucket->head("a").error().kind, Kind::missing_bucket);
  EXPECT_EQ(bucket->list("").error().kind, Kind::missing_bucket);
  EXPECT_EQ(bucket->remove("a").error().kind, Kind::missing_bucket);
  EXPECT_TRUE(std::filesystem::is_empty(scratch + "/unmounted"));
}

TEST_F(Contract, AStoppedCallWritesNothing) {
  const std::atomic<bool> stop{true};
  EXPECT_TRUE(bucket->put("a", "1", {}, {.stop = &stop}).failed_with(Kind::cancelled));
  EXPECT_THAT(keys(""), ElementsAre());
}

TEST_F(Contract, AFolderDropsWhatAKilledWriterLeft) {
  const Settings folder{scratch + "/folder"};
  granted(prepare(folder));
  std::filesystem::create_directory(folder.url + "/.drafts");
  std::ofstream(folder.url + "/.drafts/1") << "half an object";
  granted((*open(folder))->put("a", "1"));
  EXPECT_TRUE(std::filesystem::is_empty(folder.url + "/.drafts"));
}

TEST_F(Contract, AFolderAbandonsTheUnfinishedPutsBelowAPrefix) {
  const Settings place{scratch + "/folder"};
  granted(prepare(place));
  const auto folder = *open(place);
  granted(folder->put("a/b", "old"));
  const int held = ::open((place.url + "/a/b").c_str(), O_RDWR);
  ASSERT_EQ(::flock(held, LOCK_EX), 0);
  auto put = std::async(std::launch::async, [&] { return folder->put("a/b", "new"); });
  const auto has_draft = [&] { return !std::filesystem::is_empty(place.url + "/.drafts"); };
  while (!has_draft()) ASSERT_EQ(put.wait_for(std::chrono::milliseconds(1)), std::future_status::timeout);
  granted(folder->abandon_puts("ab/", {}));
  EXPECT_TRUE(has_draft());
  granted(folder->abandon_puts("a/", {}));
  EXPECT_FALSE(has_draft());
  ::close(held);
  EXPECT_FALSE(put.get());
  EXPECT_EQ(folder->get("a/b")->bytes, "old");
}

TEST_F(Contract, ListsWhatFollowsManyRemovedKeys) {
  for (int i = 10; i < 40; ++i) granted(bucket->put(fmt::format("v{}", i), "1"));
  for (int i = 10; i < 39; ++i) granted(bucket->remove(fmt::format("v{}", i)));
  EXPECT_EQ(granted(bucket->list("v")).objects.at(0).key, "v39");
}

TEST_F(Contract, RemovingOldVersionsRevivesAndLosesNothing) {
  for (int i = 0; i < 9; ++i)
    for (const char* key : {"a/gone &<", "a/kept", "b"}) granted(bucket->put(key, std::to_string(i)));
  granted(bucket->remove("a/gone &<"));
  granted(bucket->remove_old_versions("a/", {}));
  EXPECT_THAT(keys(""), ElementsAre("a/kept", "b"));
  EXPECT_EQ(granted(bucket->get("a/kept")).bytes, "8");
}

TEST_F(Contract, ACommandsKeysServeUntilTheyExpire) {
  const std::string runs = scratch + "/runs";
  const auto source = [&](std::string_view expiration) {
    return KeySource(
        {.credentials_command = fmt::format(
             R"(echo >>{}; echo '{{"Version":1,"AccessKeyId":"A","SecretAccessKey":"S","Expiration":"{}"}}')", runs,
             expiration)});
  };
  KeySource lasting = source("2999-01-01T00:00:00Z");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(granted(lasting.keys({})).secret_key, "S");
  EXPECT_EQ(std::filesystem::file_size(runs), 1U);
  EXPECT_THAT(source("2001-01-01T00:00:00+00:00").keys({}).error().text(), HasSubstr("have expired"));
  EXPECT_THAT(KeySource({.credentials_command = "exit 3"}).keys({}).error().text(), HasSubstr("status 3"));
  EXPECT_THAT(KeySource({.credentials_command = "yes"}).keys({}).error().text(), HasSubstr("64 KiB"));
  EXPECT_THAT(KeySource({.credentials_command = "echo hush"}).keys({}).error().text(), testing::Not(HasSubstr("hush")));
}

// tests/e2e/bucket_test.py runs each of these with the store or the fault that it needs.
using DISABLED_Store = Contract;

TEST_F(DISABLED_Store, NamesWrongKeysAndReadsCorrectedOnes) {
  const std::string right = std::exchange(settings.credentials_file, scratch + "/keys");
  bucket = *open(settings);
  EXPECT_THAT(bucket->get("a").error().text(), HasSubstr("/keys: No such file"));
  std::ofstream(settings.credentials_file)
      << "aws_access_key_id=" << read_credentials(right)->access_key << "\naws_secret_access_key=wrong\n";
  EXPECT_EQ(bucket->put("a", std::string(20 << 20, 'x')).error().kind, Kind::wrong_keys);
  EXPECT_EQ(bucket->head("a").error().kind, Kind::wrong_keys);
  std::filesystem::copy_file(right, settings.credentials_file, std::filesystem::copy_options::overwrite_existing);
  granted(bucket->put("a", "1"));
}

TEST_F(DISABLED_Store, WarnsOfKeptVersionsUntilTheyAreRemoved) {
  const auto warning = [&] {
    VersionWatch watch;
    watch.check_if_due(*bucket, {});
    return watch.warning();
  };
  for (const char* key : {"a/1", "b/1"}) {
    granted(bucket->put(key, "1"));
    granted(bucket->remove(key));
  }
  granted(bucket->remove_old_versions("a/", {}));
  EXPECT_THAT(warning(), HasSubstr("lifecycle rule"));
  granted(bucket->remove_old_versions("b/", {}));
  EXPECT_EQ(warning(), "");
}

TEST_F(DISABLED_Store, NamesLockedVersionsAndTrustsALifecycleRule) {
  granted(bucket->put("a", "1"));
  granted(bucket->remove("a"));
  EXPECT_THAT(bucket->remove_old_versions("", {}).error().text(), HasSubstr("object lock"));
  EXPECT_FALSE(granted(bucket->keeps_removed_objects({})));
}

TEST_F(DISABLED_Store, OutlastsAPaceAndSingleFailures) {
  granted(require_conditional_writes(*bucket));
  const auto retrying = with_retries(bucket);
  for (const char* key : {"a", "b", "c", "d", "a"}) granted(retrying->put(key, key));
  granted(retrying->remove_old_versions("", {}));
  EXPECT_EQ(granted(list_all(*retrying, "")).size(), 4U);
}

TEST_F(DISABLED_Store, NamesAWrongRegion) {
  settings.region = "eu-west-9";
  EXPECT_EQ((*open(settings))->get("a").error().kind, Kind::wrong_region);
}

TEST_F(DISABLED_Store, NeverDeniesAWriteThatHappened) {
  int unknown = 0, denied = 0;
  for (int i = 0; i < 150; ++i) {
    const std::string key = std::to_string(i);
    const auto put = bucket->put(key, key, Condition::if_absent());
    auto stored = bucket->get(key);
    while (stored.failed_with(Kind::transient)) stored = bucket->get(key);
    if (put.failed_with(Kind::unknown_outcome)) {
      ++unknown;
      continue;
    }
    denied += put ? 0 : 1;
    EXPECT_EQ(static_cast<bool>(put), static_cast<bool>(stored)) << key;
  }
  EXPECT_GT(unknown, 0);
  EXPECT_GT(denied, 0);
}

TEST_F(DISABLED_Store, LeavesAStoreThatHangs) {
  EXPECT_EQ(bucket->get("a", {}, {milliseconds(200)}).error().kind, Kind::transient);
  EXPECT_EQ(bucket->put("a", "1", {}, {seconds(1)}).error().kind, Kind::unknown_outcome);
  std::atomic<bool> stop{false};
  const std::jthread stopper([&] {
    // allow: sleep, because the call must end whenever the flag is set
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    stop = true;
  });
  EXPECT_EQ(bucket->get("a", {}, {.stop = &stop}).error().kind, Kind::cancelled);
}

}  // namespace
}  // namespace edgelog::bucket
