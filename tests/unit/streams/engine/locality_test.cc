// A wrong "site" would leave other sites' results stale, so most cases here must give "fleet".
#include <gtest/gtest.h>

#include <filesystem>

#include "streams/sql/select.h"

namespace edgelog::streams {
namespace {

void expect_locality(Locality wanted, std::initializer_list<const char*> statements) {
  for (const std::string sql : statements) {
    const std::string keys =
        "to = 'out'\nwindow = '1h'\nfrom.t.n = 'integer'\ntables.r = { topic = 'r', fields.name = 'text' }\n";
    const auto query =
        read_query(*config::Document::from_text(keys + "sql = " + config::write_text(sql), "q.toml"), "q.toml");
    ASSERT_TRUE(query) << query.error().what;
    const std::atomic<bool> stop{false};
    const auto select = Select::open(*query, std::filesystem::temp_directory_path(), stop);
    ASSERT_TRUE(select) << select.error().what;
    EXPECT_EQ((*select)->locality(), wanted) << sql;
  }
}

TEST(Locality, GroupsOfOneTopicArePlain) {
  expect_locality(Locality::site_plainly,
                  {"SELECT * FROM t", "SELECT key, count(*) FROM t WHERE n > 1 GROUP BY key",
                   "SELECT site AS key, sum(consumption(n)) AS used FROM t GROUP BY site",
                   "SELECT site || '/' || name AS key, count(*) FROM t JOIN r USING (key) GROUP BY 1",
                   "SELECT split_part(t.key, '/', 1) AS key, count(*) FROM t JOIN r ON r.name = n GROUP BY 1",
                   "SELECT key, lag(n) OVER w AS m FROM t WINDOW w AS (PARTITION BY key ORDER BY time_ms)"});
}

TEST(Locality, JoinsAndSubqueriesMayKeepToOneSite) {
  expect_locality(
      Locality::site,
      {"SELECT key FROM t GROUP BY key HAVING count(*) > 2", "SELECT key, b.n FROM t a JOIN t b USING (key)",
       "SELECT key FROM t a WHERE NOT EXISTS (SELECT 1 FROM t b WHERE b.n > a.n AND b.site = a.site)",
       "SELECT r.key FROM r LEFT JOIN t ON t.key = r.key WHERE n IS NULL",
       "WITH s AS (SELECT site, max(n) AS m FROM t GROUP BY site) SELECT key FROM t, s WHERE s.site = t.site AND n = m",
       "SELECT key FROM t EXCEPT SELECT key FROM t WHERE n > 1"});
}

TEST(Locality, WhateverComparesSitesIsComputedWhole) {
  expect_locality(Locality::fleet, {"SELECT site || n AS key, count(*) FROM t GROUP BY 1",
                                    "SELECT n || '/' || site AS key, count(*) FROM t GROUP BY 1",
                                    "SELECT count(*) FROM t",
                                    "SELECT key, max(n) FROM t",
                                    "SELECT key FROM t ORDER BY n LIMIT 3",
                                    "SELECT device AS key, count(*) FROM t GROUP BY device",
                                    "SELECT key, max(time_ms) FROM t GROUP BY n",
                                    "SELECT key, rank() OVER (ORDER BY sum(n)) AS place FROM t GROUP BY key",
                                    "SELECT key, sum(n) OVER w AS m FROM t WINDOW w AS ()",
                                    "SELECT key FROM t WHERE n > (SELECT avg(n) FROM t)",
                                    "SELECT key FROM t WHERE n IN (SELECT n + 1 FROM t WHERE key = key)",
                                    "SELECT a.key FROM t a JOIN t b USING (n)",
                                    "SELECT a.key FROM t a, t b WHERE a.key = b.key OR a.n = b.n",
                                    "SELECT a.key FROM t a, t b WHERE a.site != b.site",
                                    "SELECT a.key FROM t a, t b LEFT JOIN r ON a.key = b.key",
                                    "SELECT key FROM (SELECT * FROM t ORDER BY n LIMIT 1)",
                                    "WITH s AS (SELECT max(n) AS m FROM t) SELECT key FROM t, s WHERE n = m",
                                    "SELECT key FROM t UNION SELECT 'all' FROM t",
                                    "SELECT name AS key, count(*) FROM t JOIN r USING (key) GROUP BY name",
                                    "SELECT split_part(key, '/', 2) AS key FROM t"});
}

}  // namespace
}  // namespace edgelog::streams
