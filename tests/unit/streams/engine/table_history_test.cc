#include "streams/engine/table_history.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "common/base/prng.h"
#include "streams/sql/select.h"

namespace edgelog::streams {
namespace {

constexpr Millis history_hour = 3'600'000;

TEST(RowVersions, AgreeWithAModelOfEachMoment) {
  constexpr Millis moments = 12;
  Prng random(1);
  RowVersions versions;
  std::map<Millis, RowVersions::Counts> model;
  const auto below = [&](Millis limit) {
    return static_cast<Millis>(random.next() % static_cast<std::uint64_t>(limit));
  };
  for (int step = 0; step < 3'000; ++step) {
    const std::string row(1, static_cast<char>('a' + below(3)));
    const Range period{below(moments), below(4) == 0 ? end_of_time : below(moments)};
    const std::int64_t count = below(3);
    versions.set(row, period, count);
    for (Millis time = period.from; time < std::min(period.to, moments); ++time) model[time][row] = count;

    const Millis from = below(moments), to = below(moments);
    RowVersions::Counts moved = model[from];
    for (const auto& [changed, difference] : versions.changes(from, to)) moved[std::string(changed)] += difference;
    for (const char* const each : {"a", "b", "c"}) ASSERT_EQ(moved[each], model[to][each]) << "step " << step;
    ASSERT_LE(std::ssize(versions.all()), 3 * moments);
  }
}

class TableHistories : public testing::Test {
 protected:
  void SetUp() override { open("SELECT r.key, tenant FROM r ORDER BY 1"); }

  void open(const std::string& sql) {
    const std::string keys =
        "to = 'out'\nwindow = '1h'\nfrom.t = {}\ntables.r = { topic = 'r', fields = { tenant = 'text', area = "
        "'number?' } }\n";
    history_.reset();
    select_.reset();
    query_ = *read_query(*config::Document::from_text(keys + "sql = " + config::write_text(sql), "q.toml"), "q.toml");
    select_ = std::move(*Select::open(query_, std::filesystem::temp_directory_path(), stop_));
    history_.emplace(query_, select_->table(0));
  }

  // The window of `open_hour` is the oldest open one.
  void change(std::string_view key, std::optional<std::string_view> row, Millis at_hour, Millis open_hour) {
    ASSERT_TRUE(history_->expect_change(key, at_hour * history_hour));
    ASSERT_TRUE(select_->table(0).apply(key, row));
    ASSERT_TRUE(history_->follow(open_hour < 0 ? no_time : open_hour * history_hour, 100 * history_hour));
  }

  std::string rows_at(Millis hour, const TableHistory::Prefixes& backdated = {}) {
    std::vector<Output> results;
    EXPECT_TRUE(history_->show(hour * history_hour, backdated));
    EXPECT_TRUE(select_->run(hour * history_hour, results));
    std::string rows;
    for (const Output& result : results) rows += result.key + '=' + result.value[result.value.size() - 3] + ' ';
    return rows;
  }

  const std::atomic<bool> stop_{false};
  Query query_;
  std::unique_ptr<Select> select_;
  std::optional<TableHistory> history_;
};

TEST_F(TableHistories, AChangeCountsFromItsTimeButNeverForAClosedWindow) {
  change("ams/1", R"({"tenant":"A"})", 5, -1);
  change("ams/1", R"({"tenant":"B"})", 10, 8);
  change("ams/2", R"({"tenant":"C"})", 3, 12);
  change("ams/1", std::nullopt, 20, 12);
  EXPECT_EQ(rows_at(0), "ams/1=A ");
  EXPECT_EQ(rows_at(12), "ams/1=B ams/2=C ");
  EXPECT_EQ(rows_at(9), "ams/1=A ");
  EXPECT_EQ(rows_at(20), "ams/2=C ");
  EXPECT_EQ(rows_at(10), "ams/1=B ");
}

TEST_F(TableHistories, ACatchUpKeepsEachVersionOfAKey) {
  change("ams/1", R"({"tenant":"A"})", 0, -1);
  // After a start, the topic is read from its beginning.
  for (const auto& [row, hour] :
       {std::pair{R"({"tenant":"A"})", 0}, {R"({"tenant":"B"})", 10}, {R"({"tenant":"C"})", 20}}) {
    ASSERT_TRUE(history_->expect_change("ams/1", hour * history_hour));
    ASSERT_TRUE(select_->table(0).apply("ams/1", row));
  }
  ASSERT_TRUE(history_->follow(5 * history_hour, 100 * history_hour));
  EXPECT_EQ(rows_at(9) + rows_at(10) + rows_at(19) + rows_at(20), "ams/1=A ams/1=B ams/1=B ams/1=C ");
}

TEST_F(TableHistories, OnlyAChangeOfAUsedColumnIsStored) {
  change("ams/1", R"({"tenant":"A"})", 0, -1);
  change("ams/2", R"({"tenant":"B"})", 0, -1);
  history_->rows().take_unsaved();
  change("ams/1", R"({"tenant":"A","area":70})", 5, 5);
  EXPECT_EQ(history_->rows().take_unsaved().size(), 0U);
  change("ams/1", R"({"tenant":"C"})", 6, 6);
  EXPECT_EQ(history_->rows().take_unsaved().size(), 2U);
}

TEST_F(TableHistories, BackdatingTakesAKeyAndThoseBelowItAsItsPreviewDoes) {
  change("ams/1", R"({"tenant":"A"})", 0, -1);
  change("ams/1", R"({"tenant":"B"})", 10, 10);
  change("ams-2/1", R"({"tenant":"C"})", 10, 10);
  change("ams/\xff", R"({"tenant":"D"})", 20, 20);
  const TableHistory::Prefixes of_site = select_->table(0).prefixes_within("ams");
  EXPECT_EQ(rows_at(4, of_site), "ams/1=B ");
  EXPECT_EQ(rows_at(4), "ams/1=A ");
  ASSERT_TRUE(history_->backdate({4 * history_hour, 6 * history_hour}, of_site));
  EXPECT_EQ(rows_at(3) + rows_at(4) + rows_at(5) + rows_at(6), "ams/1=A ams/1=B ams/1=B ams/1=A ");
  EXPECT_EQ(rows_at(20), "ams-2/1=C ams/1=B ams/\xff=D ");
}

TEST_F(TableHistories, WindowsAreUnknownBeforeTheFirstVersionOfARunningQueryAndOnceTheirsAreDropped) {
  change("ams/1", R"({"tenant":"A"})", 0, 7);
  EXPECT_EQ(history_->unknown_windows().all(), (std::vector<Range>{{no_time, 7 * history_hour}}));
  ASSERT_TRUE(history_->backdate({no_time, 7 * history_hour}, {""}));
  EXPECT_TRUE(history_->unknown_windows().empty());
  change("ams/1", R"({"tenant":"B"})", 10, 10);
  ASSERT_TRUE(history_->drop_before(15 * history_hour));
  EXPECT_EQ(history_->rows().all().size(), 1U);
  EXPECT_EQ(history_->unknown_windows().all(), (std::vector<Range>{{no_time, 10 * history_hour}}));
}

TEST_F(TableHistories, AColumnThatOnlyUsingNamesIsKept) {
  open("SELECT r.key FROM r JOIN (SELECT 70 AS area) USING (area)");
  EXPECT_EQ(select_->table(0).used_columns(), (std::vector<std::string>{"key", "area"}));
}

}  // namespace
}  // namespace edgelog::streams
