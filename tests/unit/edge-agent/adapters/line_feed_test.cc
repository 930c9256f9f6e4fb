#include "edge-agent/adapters/inputs/line_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "edge-agent/adapters/agent_config.h"
#include "tests/support/saved.h"

namespace edgelog::agent {
namespace {

using ::testing::ElementsAre;

struct NoLog : EventLog {
  void commit(CommitWork, std::function<void(CommitDone)>) override {}
  void read_batch(StreamId, EventIndex, std::function<void(Result<Buffer>)>) override {}
  LogUsage usage() const override { return {}; }
};

struct NoUplink : Uplink {
  bool connected() const override { return false; }
  Result<std::uint64_t> publish(const std::string&, Bytes, std::optional<std::int32_t>, bool) override {
    return Error{Code::closed, "none"};
  }
};

// What an intake is given to parse, when `bytes` arrive in chunks.
std::vector<std::string> documents(const std::string& bytes, std::size_t chunk) {
  std::vector<std::string> all;
  NoLog log;
  NoUplink uplink;
  Config config;
  config.agent = "edge-1";
  Driver driver(config, {}, 1, false, "test", {log, uplink, [] { return Moment{}; }, [](Instant) {}});
  Intake intake({"stdin", "site-a", "edge-1"}, std::move(*find_mapping("plain-json")), driver,
                [&](Bytes document, JsonObject&) {
                  all.emplace_back(as_text(document));
                  return std::string_view("seen");
                });
  LineFeed feed(intake);
  for (std::size_t at = 0; at < bytes.size(); at += chunk) feed.feed(std::string_view(bytes).substr(at, chunk));
  EXPECT_TRUE(feed.finish());
  EXPECT_EQ(feed.tally().refused, all.size());
  return all;
}

TEST(LineFeed, EveryWayToSaveJsonLinesGivesTheSameDocuments) {
  const std::string first = R"({"device":"Büro 1","t":21.5})", second = R"({"device":"Hall"})";
  for (const Saved& saved : saved_in_every_way(first + "\n\n" + second + "\n"))
    for (const std::size_t chunk : {1u, 7u, 4096u}) {
      if (saved.may_be_refused)
        EXPECT_THAT(documents(saved.bytes, chunk), ElementsAre(replaced(first, "ü", "\uFFFD"), second)) << saved.how;
      else
        EXPECT_THAT(documents(saved.bytes, chunk), ElementsAre(first, second)) << saved.how << " by " << chunk;
    }
}

TEST(LineFeed, AnArrayWithAnObjectALineIsItsObjects) {
  const std::string a = R"({"device":"a"})", b = R"({"device":"b","t":[1]})";
  for (const std::string& text :
       {"[" + a + ",\n" + b + "]\n", "[\n  " + a + ",\n  " + b + "\n]\n", "[\n" + a + "\n,\n" + b + "]"})
    EXPECT_THAT(documents(text, 4096), ElementsAre(a, b)) << text;
  EXPECT_THAT(documents("[1,2]\n[" + a + "," + b + "]\n", 4096), ElementsAre("[1,2]", a, b));
}

TEST(LineFeed, IndentedObjectsAreReadWhole) {
  const std::string a = "{\n  \"t\": [\n    {\n      \"x\": \"}\\\"]\"\n    }\n  ]\n}",
                    flat = "{\n\"t\": [\n{},\n{}\n]\n}";
  const std::string by_hand = "{\"a\": 1,\n \"b\": 2}";
  for (const std::size_t chunk : {1u, 4096u}) {
    EXPECT_THAT(documents("[\n" + a + ",\n" + flat + ", null,\n" + by_hand + "\n]", chunk),
                ElementsAre(a, flat, "null", by_hand));
    EXPECT_THAT(documents(a + "\n" + a + a, chunk), ElementsAre(a, a, a));
  }
}

TEST(LineFeed, ABrokenObjectDoesNotCostTheNextOne) {
  for (const std::string broken : {"{\"a\":", "{\"a\":\"cut", "{\"a\":[1,", "{", "{\"a\":1}}", "text"})
    EXPECT_THAT(documents(broken + "\n{\"b\":2}\n", 1), ElementsAre(broken, "{\"b\":2}"));
  const std::string lost_quote = "{\n \"a\": \"x,\n \"list\": [\n  {\"inner\": 1}\n ]\n}";
  EXPECT_THAT(documents(lost_quote + "\n{}", 1), ElementsAre(lost_quote, "{}"));
}

TEST(JsonDocuments, OnlyAnElementIsLimitedAndItsTrueSizeIsKnown) {
  JsonDocuments array(10, false);
  array.feed("[{\"a\":1},{\"a\":\"" + std::string(100, 'x') + "\"},{\"a\":3},");
  EXPECT_EQ(array.next()->text, "{\"a\":1}");
  const JsonDocument large = *array.next();
  EXPECT_EQ(large.bytes, 108u);
  EXPECT_EQ(large.text.size(), 10u);
  EXPECT_EQ(array.next()->text, "{\"a\":3}");
  EXPECT_EQ(array.next(), nullptr);
  EXPECT_TRUE(array.cut_off());
}

TEST(JsonDocuments, ASenderThatWaitsHearsOfABrokenLineAtOnce) {
  JsonDocuments lines(100, true);
  lines.feed("\n{\"a\":\n");
  EXPECT_EQ(lines.next()->line, 2u);
  EXPECT_EQ(lines.next(), nullptr);
  EXPECT_EQ(lines.lines_done(), 1u);
}

}  // namespace
}  // namespace edgelog::agent
