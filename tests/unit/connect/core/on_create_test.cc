#include "connect/core/on_create.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

TEST(OnCreate, NamesTheTableAsEachPlaceNeedsIt) {
  EXPECT_EQ(with_table(R"(CREATE INDEX "{table_name}_at" ON {table} (at))", "door-flow", R"("door-flow")"),
            R"(CREATE INDEX "door-flow_at" ON "door-flow" (at))");
  EXPECT_EQ(with_table("SELECT create_hypertable('{table}', 'at')", "it's", R"("it's")"),
            R"(SELECT create_hypertable('"it''s"', 'at'))");
  EXPECT_EQ(with_table("SELECT '{1,2}', '{\"table\": 1}', {table}", "{table}", "\"{table}\""),
            "SELECT '{1,2}', '{\"table\": 1}', \"{table}\"");
}

}  // namespace
}  // namespace edgelog::connect
