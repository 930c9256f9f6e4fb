#include <gtest/gtest.h>

#include <atomic>

#include "common/audit/recorder.h"

namespace edgelog::audit {
namespace {

Entry search_by(std::string user) { return {.user = std::move(user), .action = "search", .topic = "doors"}; }

TEST(AuditEntry, KeepsItsFormat) {
  const Entry entry{"1-2", 5, "console", "zoë \"z\"\n", "::1", "search", "doors", "ams", "all", 7, -1, "text", 3};
  const std::string line = encode(entry);
  EXPECT_EQ(line, R"({"v":1,"id":"1-2","source":"console","user":"zoë \"z\"\u000a","address":"::1","action":"search",)"
                  R"("topic":"doors","site":"ams","fields":"all","detail":"text","time_ms":5,"from_ms":7,"count":3})");
  json::Reader reader;
  EXPECT_EQ(decode(reader, line), entry);
  EXPECT_FALSE(decode(reader, R"({"action":7})"));
  EXPECT_FALSE(decode(reader, line.substr(0, 30)));
}

TEST(AuditEntry, FitsARecordWhateverItsTexts) {
  const std::string worst(100'000, '\x01');
  EXPECT_LE(encode({worst, 1, worst, worst, worst, worst, worst, worst, worst, 1, 1, worst}).size(), record_bytes_max);
}

TEST(Repeats, SumsUpWhatRepeatsAndKeepsOtherSearchesApart) {
  Repeats repeats;
  const Entry entry = search_by("ada");
  const std::string key = Repeats::key_of(entry, "first");
  EXPECT_FALSE(repeats.count(key, entry));
  repeats.remember(key, entry, Instant{});
  for (int i = 0; i < 200; ++i) EXPECT_TRUE(repeats.count(key, entry));
  EXPECT_FALSE(repeats.count(Repeats::key_of(entry, "second"), entry));
  EXPECT_TRUE(repeats.expire(Instant{} + seconds(1)).empty());
  const std::vector<Entry> sums = repeats.expire(Instant{} + Repeats::period);
  ASSERT_EQ(sums.size(), 1U);
  EXPECT_EQ(sums[0].count, 200);
  EXPECT_FALSE(repeats.count(key, entry));
}

TEST(Repeats, LimitsEachUserForAMinute) {
  Repeats repeats;
  for (int i = 0; i < Repeats::new_per_minute_max; ++i) EXPECT_TRUE(repeats.admit("ada", Instant{}));
  EXPECT_FALSE(repeats.admit("ada", Instant{}));
  EXPECT_TRUE(repeats.admit("bob", Instant{}));
  EXPECT_TRUE(repeats.admit("ada", Instant{} + seconds(60)));
}

TEST(Recorder, RefusesWhatItCannotWriteAndKeepsWhatMayWait) {
  std::atomic<bool> writable{false};
  std::vector<std::string> users;
  json::Reader reader;
  {
    Recorder recorder("console", [&](const std::vector<std::string>& records) -> Status {
      if (!writable) return Error{Code::io, "the disk is full"};
      for (const std::string& record : records) users.push_back(decode(reader, record)->user);
      return Ok{};
    });
    recorder.record_soon(search_by("deferred"));
    EXPECT_EQ(recorder.record(search_by("refused")).error().what, "the disk is full");
    writable = true;
    EXPECT_TRUE(recorder.record(search_by("served")));
    EXPECT_TRUE(recorder.record(search_by("served")));
    writable = false;
    recorder.doubt();
    EXPECT_FALSE(recorder.record(search_by("served")));
  }
  EXPECT_EQ(users, (std::vector<std::string>{"deferred", "served"}));
}

TEST(Recorder, SumsUpAnExcessUnderItsUsersName) {
  std::vector<std::string> stored;
  {
    Recorder recorder("console", [&](const std::vector<std::string>& records) -> Status {
      stored.insert(stored.end(), records.begin(), records.end());
      return Ok{};
    });
    for (int i = 0; i < 1000; ++i)
      ASSERT_TRUE(recorder.record(search_by("script"), std::to_string(i), Recorder::Excess::summed));
  }
  json::Reader reader;
  std::int64_t requests = 0;
  for (const std::string& record : stored) {
    const auto entry = decode(reader, record);
    if (entry->user == "script" && entry->topic == "doors") requests += entry->count;
  }
  EXPECT_EQ(requests, 1000);
  EXPECT_LT(stored.size(), 700U);
}

}  // namespace
}  // namespace edgelog::audit
