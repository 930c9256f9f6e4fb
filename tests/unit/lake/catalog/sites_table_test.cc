// The table of sites in its bucket.
#include "lake/catalog/sites_table.h"

#include <gtest/gtest.h>

#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::catalog {
namespace {

TEST(SitesTable, LeavesTheNameOfAForgottenSiteInNoFile) {
  for (const bool restarts : {false, true}) {
    lake::MemoryBucket store;
    const auto has_name = [&] {
      return std::ranges::any_of(
          store.objects, [](const auto& object) { return object.second.bytes.find("zoe") != std::string::npos; });
    };
    SitesTable first(store, {"doors"}, {}), second(store, {"doors"}, {});
    ASSERT_TRUE(first.load({"1"}));
    ASSERT_TRUE(first.store({{"ams-1", {"ams"}}, {"zoe-1", {"zoe"}}}, {}, lake::new_year));
    EXPECT_TRUE(has_name());
    ASSERT_TRUE(second.load({"2"}));
    ASSERT_TRUE((restarts ? second : first).store({{"ams-1", {"ams"}}}, {}, lake::new_year));
    EXPECT_FALSE(has_name());
  }
}

}  // namespace
}  // namespace edgelog::catalog
