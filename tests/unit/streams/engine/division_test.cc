#include <gtest/gtest.h>

#include <filesystem>

#include "streams/sql/select.h"

namespace edgelog::streams {
namespace {

void expect_as_new(bool is_accepted, std::initializer_list<const char*> statements) {
  for (const std::string sql : statements) {
    const std::string keys = "to = 'out'\nwindow = '1h'\nfrom.t = { n = 'integer', x = 'number', r = 'reading' }\n";
    const auto query =
        read_query(*config::Document::from_text(keys + "sql = " + config::write_text(sql), "q.toml"), "q.toml");
    ASSERT_TRUE(query) << query.error().what;
    const std::atomic<bool> stop{false};
    const auto select = Select::open(*query, std::filesystem::temp_directory_path(), stop);
    ASSERT_TRUE(select) << select.error().what;
    EXPECT_EQ(static_cast<bool>((*select)->check_as_new()), is_accepted) << sql;
  }
}

TEST(Division, OfWholeAmountsIsRefusedInANewQuery) {
  expect_as_new(false,
                {"SELECT sum(x > 21) / count(*) AS v FROM t", "SELECT n / 1000 AS v FROM t",
                 "SELECT 100 * count(x) / count(*) AS v FROM t", "SELECT sum(n) / (SELECT count(*) FROM t) AS v FROM t",
                 "SELECT sum(CASE WHEN x > 1 THEN 1 ELSE 0 END) / count(*) AS v FROM t",
                 "WITH c AS (SELECT count(x) AS a, count(*) AS b FROM t) SELECT a / b AS v FROM c"});
}

TEST(Division, ThatKeepsItsFractionOrMeansToDropItIsAccepted) {
  expect_as_new(true, {"SELECT sum(x) / count(*) AS v FROM t", "SELECT sum(r) / 1000 AS v FROM t",
                       "SELECT 1.0 * sum(n) / count(*) AS v FROM t", "SELECT avg(n) / 2 AS v FROM t",
                       "SELECT sum(consumption(n)) / 1000 AS v FROM t", "SELECT CAST(n / 10 AS INTEGER) AS v FROM t",
                       "SELECT n / 10 * 10 AS v FROM t", "SELECT time_ms / 1000 AS v FROM t",
                       "SELECT a / b AS v FROM (SELECT sum(x) AS a, count(*) AS b FROM t)"});
}

}  // namespace
}  // namespace edgelog::streams
