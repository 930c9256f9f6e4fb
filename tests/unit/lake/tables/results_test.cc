// The results of queries in a table: corrections, erasures that reach ahead, copies and repairs.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <random>

#include "lake/rescue/accounting.h"
#include "lake/rescue/repair.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::int64_t one_hour_ms = 3'600'000;
constexpr std::int64_t hour_at(std::int64_t hour) { return new_year.value() + hour * one_hour_ms; }

class Results : public testing::Test {
 protected:
  // Writes the rows of one key and window as a query does; without any, a retraction.
  void write(const std::optional<std::string>& key, int hour, std::vector<std::string> rows,
             std::string_view query = "hourly") {
    if (rows.empty()) rows = {R"("retracted":true)"};
    for (std::size_t row = 0; row < rows.size(); ++row) {
      const std::string number = std::to_string(row);
      const std::string value = fmt::format(R"({{"window_start_ms":{},{}}})", hour_at(hour), rows[row]);
      std::vector<EventHeader> headers = more_headers;
      headers.push_back({"edgelog.query", query});
      if (row > 0) headers.push_back({"edgelog.row", number});
      table->add({0, table->pending().positions[0].next++, hour_at(hour), key, value, headers});
    }
  }
  void commit() {
    ASSERT(table->obey(erasures, new_year));
    ASSERT(table->commit(new_year));
  }
  Request& erase(const std::string& person, std::int64_t made_ms) {
    const std::string id = std::to_string(10 + erasures.size());
    Request& request = erasures.emplace_back(erasure_of(id, "person", person, false, 0)).request;
    request.made = WallMillis{made_ms};
    return request;
  }

  // The cells of a column of texts or numbers, sorted.
  std::vector<std::string> cells(std::string_view name) {
    const TableFiles files = **load_table_files({&store, "topics/t"});
    const Columns& columns = files.metadata.columns;
    const auto column = static_cast<std::size_t>(std::ranges::find(columns, name, &Column::name) - columns.begin());
    std::vector<std::string> found;
    for (const DataFile* file : files.contents.files())
      ASSERT(visit_file(files.folder, columns, *file, [&](const Rows& rows) -> Status {
        for (std::size_t row = 0; row < rows.count; ++row) {
          const auto cell = rows.cell(column, row);
          found.push_back(!cell                               ? "NULL"
                          : holds_bytes(columns[column].type) ? std::string(rows.columns[column].text(*cell))
                                                              : fmt::format("{}", std::bit_cast<double>(*cell)));
        }
        return Ok{};
      }));
    std::ranges::sort(found);
    return found;
  }
  std::set<std::string> file_names() const {
    std::set<std::string> names;
    for (const DataFile* file : table->table().files()) names.insert(file->name);
    return names;
  }
  std::unique_ptr<TopicTable> open() {
    return std::move(*TopicTable::open({&store, "topics/t"}, {.history = one_day},
                                       "0123abcd-0000-4000-8000-000000000000", new_year, [] { return true; }));
  }
  Removals removals_since(MemoryBucket& copy) {
    return *account_for_rows(**load_table_files({&copy, "topics/t"}), **load_table_files({&store, "topics/t"}), {}, {});
  }
  RepairPlan repair() {
    Repair repairing(store, "t", [](const Progress&) { return Duration{}; }, [] { return true; });
    return *repairing.perform(*repairing.plan(new_year), new_year, 1);
  }

  MemoryBucket store;
  std::unique_ptr<TopicTable> table = open();
  std::vector<Erasure> erasures;
  std::vector<EventHeader> more_headers;
};

TEST_F(Results, ATableEqualsTheNewestResultsThroughRestoresMergesAndRestarts) {
  std::mt19937 random(75);
  const auto below = [&](unsigned limit) { return static_cast<int>(random() % limit); };
  const std::vector<std::optional<std::string>> keys{std::nullopt, "a", "a/b", "a/c", "\xff"};
  std::map<std::tuple<int, int, int>, std::vector<std::string>> current;
  for (int step = 1; step <= 400; ++step) {
    const int query = below(2), key = below(5), hour = 400 * below(4);
    std::vector<std::string> rows, &values = current[{query, key, hour}] = {};
    for (int row = below(4); row > 0; --row)
      rows.push_back(R"("kwh":)" + values.emplace_back(std::to_string(10 * step + row)));
    write(keys[static_cast<std::size_t>(key)], hour, rows, query == 0 ? "one" : "two");
    if (below(4) > 0) continue;
    commit();
    std::vector<std::string> expected;
    for (const auto& [identity, each] : current) expected.insert(expected.end(), each.begin(), each.end());
    std::ranges::sort(expected);
    ASSERT_EQ(cells("kwh"), expected) << "step " << step;
    if (below(3) == 0) tidy_up(*table, new_year);
    if (below(9) == 0) table = open();
    if (below(9) > 0) continue;
    table->pending().positions[0].next /= 2;  // The log was restored.
    commit();
  }
}

TEST_F(Results, TheRowsOfOneResultMayArriveInTwoCommits) {
  write("a", 1, {R"("kwh":1)"});
  commit();
  const std::vector<EventHeader> headers{{"edgelog.query", "hourly"}, {"edgelog.row", "1"}};
  const std::string value = fmt::format(R"({{"window_start_ms":{},"kwh":2}})", hour_at(1));
  table->add({0, table->pending().positions[0].next++, hour_at(1), "a", value, headers});
  write("b", 1, {R"("kwh":3)"});
  commit();
  EXPECT_THAT(cells("kwh"), ElementsAre("1", "2", "3"));
}

TEST_F(Results, ACorrectionRewritesOnlyTheFileWithItsRows) {
  for (const auto& [key, hour] : {std::pair("a", 1), std::pair("b", 1), std::pair("a", 2)}) {
    write(key, hour, {R"("kwh":1)"});
    write(std::string("x") + key, hour, {R"("kwh":1)"});
    commit();
  }
  const std::set<std::string> before = file_names();
  ASSERT_EQ(before.size(), 3U);
  write("a", 1, {R"("kwh":5)"});
  commit();
  EXPECT_EQ(std::ranges::count_if(file_names(), [&](const auto& name) { return before.contains(name); }), 2);
  EXPECT_EQ(table->committed().replaced_rows, 1);
}

TEST_F(Results, AnEarlyResultWaitsForItsFinalOne) {
  write("own", 1, {R"("kwh":1,"final":false)"});  // A column of that name.
  more_headers = {{"edgelog.early", "1"}};
  write("a", 1, {R"("kwh":2,"final":false)"});
  commit();
  EXPECT_THAT(cells("kwh"), ElementsAre("1"));
  write("a", 1, {R"("kwh":3,"final":true)"});
  commit();
  EXPECT_THAT(cells("kwh"), ElementsAre("1", "3"));
}

TEST_F(Results, AColumnSiteWinsOverTheKey) {
  write(std::nullopt, 1, {R"("site":"ams")"});
  write("x/door", 1, {R"("site":"ber","device":7)"});
  write("cph/door", 1, {R"("site":null)"});
  const std::vector<EventHeader> of_filter{{"edgelog.writer", "filter"}};
  table->add({0, table->pending().positions[0].next++, hour_at(1), "p1", R"({"site":"dub"})", of_filter});
  commit();
  write("x/door", 1, {R"("site":"ess","device":7)"});
  commit();
  EXPECT_THAT(cells("site"), ElementsAre("ams", "cph", "dub", "ess"));
  EXPECT_THAT(cells("device"), ElementsAre("7", "NULL", "door", "p1"));
  EXPECT_THAT(cells("key"), ElementsAre("NULL", "cph/door", "p1", "x/door"));
}

TEST_F(Results, ATableThatBeganWithoutThemKeepsEveryRecord) {
  commit_one(*table, new_year);
  write("a", 1, {R"("kwh":1,"site":"ams")"});
  table->pending().restores = 1;
  write("a", 1, {});
  commit();
  table = open();
  EXPECT_EQ(table->committed().restores, 1);
  EXPECT_FALSE(holds_current_results(table->table().metadata().columns));
  EXPECT_THAT(cells("site_text"), ElementsAre("NULL", "NULL", "ams"));
  EXPECT_THAT(cells("kafka_headers"), testing::Contains(R"({"edgelog.query":"hourly","edgelog.restores":"1"})"));
}

TEST_F(Results, AnErasedPersonStaysOutOfWindowsThatBeganBeforeTheRequest) {
  write("ams", 0, {R"("person":"p1","n":1)", R"("person":"p2","n":2)"});
  commit();
  erase("p1", hour_at(1) + 5);
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("2"));
  write("ams", 0, {R"("person":"p1","n":3)", R"("person":"p2","n":4)"});  // Somebody else's event came late.
  write("ams", 1, {R"("person":"p1","n":5)"});
  write("ams", 2, {R"("person":"p1","n":6)"});                                        // The card has another holder.
  add_event(*table, WallMillis{hour_at(0)}, "ams/door", R"({"person":"p1","n":7})");  // A site was offline.
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("4", "6", "7"));
}

TEST_F(Results, ARequestCoversQueriesThatLookBackAndThoseWithoutHeaders) {
  erase("p1", hour_at(1)).results = {.back_ms = 2 * one_hour_ms};
  write("ams", 3, {R"("person":"p1","n":1)"});
  write("ams", 4, {R"("person":"p1","n":2)"});
  add_event(*table, WallMillis{hour_at(0)}, "ams/door", R"({"person":"p1","n":3})");
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("2"));
}

TEST_F(Results, OpenWindowsLoseOnlyWhatWasWrittenBeforeTheRequest) {
  write("ams", 1, {R"("person":"p1","n":1)"});
  commit();
  Request& request = erase("p1", hour_at(1) + 5);
  request.results = {.back_ms = 2 * one_hour_ms, .open_from = WallMillis{hour_at(1)}};
  request = *decode_request(request.id, encode(request));
  erasures.back().reach.ends = {2};
  write("rtm", 1, {R"("person":"p1","n":2)"});
  for (const int hour : {0, 1, 2}) write("ams", hour, {fmt::format(R"("person":"p1","n":{})", 3 + hour)});
  add_event(*table, WallMillis{hour_at(1)}, "ams/door", R"({"person":"p1","n":6})");  // No query corrects this.
  add_event(*table, WallMillis{hour_at(2)}, "ams/door", R"({"person":"p1","n":7})");
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("4", "5", "7"));
}

TEST_F(Results, APeriodTakesTheWindowsThatOverlapIt) {
  for (int hour = 0; hour < 5; ++hour) write("a", hour, {fmt::format(R"("person":"p1","n":{})", hour)});
  write("b", -9, {fmt::format(R"("window_end_ms":{},"person":"p1","n":8)", hour_at(1))});
  write("c", -9, {fmt::format(R"("window_end_ms":{},"person":"p1","n":9)", hour_at(2))});
  commit();
  Request& request = erase("p1", hour_at(9));
  request.version = 3;
  request.results = {.window_ms = one_hour_ms};
  request.from = WallMillis{hour_at(1) + 5};
  request.to = WallMillis{hour_at(3)};
  request = *decode_request(request.id, encode(request));
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("0", "3", "4", "8"));
}

TEST_F(Results, APeriodOfEventsGoesByTheirOwnTime) {
  for (const int hour : {0, 1, 2}) {
    const std::string time = std::to_string(hour_at(hour)), value = fmt::format(R"({{"person":"p1","n":{}}})", hour);
    const std::vector<EventHeader> headers{{"edgelog.clock", "ok"}, {"edgelog.time", time}};
    table->add({0, table->pending().positions[0].next++, hour_at(5), "ams/door", value, headers});
  }
  commit();
  Request& request = erase("p1", hour_at(9));
  request.from = WallMillis{hour_at(1)};
  request.to = WallMillis{hour_at(2)};
  commit();
  EXPECT_THAT(cells("n"), ElementsAre("0", "2"));
}

TEST_F(Results, ACopyFollowsCorrectionsAndRetractionsButNoLoss) {
  write("a", 1, {R"("kwh":1)"});
  write("b", 1, {R"("kwh":2)"});
  commit();
  write("c", 2, {R"("kwh":3)"});
  commit();
  MemoryBucket copy = store;
  write("a", 1, {R"("kwh":4)"});
  write("b", 1, {});
  commit();
  EXPECT_EQ(removals_since(copy).replaced, 2);
  EXPECT_EQ(removals_since(copy).unexplained, 0);

  for (const char* value : {R"("kwh":5)", R"("kwh":6)"}) write("a", 1, {value});
  commit();
  for (const DataFile* file : table->table().files())
    if (file->times.first == hour_at(2) * 1000) store.objects.erase("topics/t/" + file->name);
  EXPECT_EQ(repair().gap->events, 1);
  EXPECT_GT(removals_since(copy).unexplained, 0);
}

TEST_F(Results, ARepairBringsNoReplacedRowBack) {
  write("a", 1, {R"("kwh":1)"});
  commit();
  write("a", 1, {R"("kwh":2)", R"("kwh":3)"});
  commit();
  const auto whole = store.objects;
  store.objects.erase("topics/t/" + *file_names().begin());
  EXPECT_EQ(repair().gap->events, 2);
  EXPECT_THAT(cells("kwh"), IsEmpty());

  store.objects = whole;
  std::erase_if(store.objects, [](const auto& object) { return object.first.starts_with("topics/t/metadata/"); });
  repair();
  table = open();
  EXPECT_THAT(cells("kwh"), ElementsAre("2", "3"));
  write("a", 1, {R"("kwh":4)"});
  commit();
  EXPECT_THAT(cells("kwh"), ElementsAre("4"));
}

}  // namespace
}  // namespace edgelog::lake
