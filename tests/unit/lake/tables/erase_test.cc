// What a request to erase leaves of a value outside the rows: in names, bounds, old versions and stray files.
#include <gmock/gmock.h>

#include "lake/tables/reach.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Erasing : public testing::Test {
 protected:
  // As the writer does it, for a request that covers the records below `end`.
  void erase(const std::string& field, const std::string& value, bool anywhere, std::int64_t end = 1000) {
    const std::string id = std::to_string(10 + requests++);
    ASSERT(table->obey({erasure_of(id, field, value, anywhere, end)}, new_year));
    table->pending().erased[id].complete = true;
    ASSERT(table->commit(new_year));
    ASSERT(table->purge(new_year));
  }

  // Names and bounds are not compressed.
  std::vector<std::string> objects_with(std::string_view value) const {
    std::vector<std::string> keys;
    for (const auto& [key, object] : store.objects)
      if (object.bytes.find(value) != std::string::npos) keys.push_back(key);
    return keys;
  }

  MemoryBucket store;
  std::unique_ptr<TopicTable> table = open_table(store, new_year);
  int requests = 0;
};

TEST_F(Erasing, DropsAColumnThatIsNamedAfterTheValue) {
  commit_one(*table, new_year, R"({"zoe":"in","card":"A7"})");
  commit_one(*table, new_year, R"({"zoe":"A7"})");
  add_event(*table, WallMillis{-5}, "site/door", R"({"n":1})");
  commit_one(*table, new_year, R"({"n":2})");
  erase("card", "A7", false);  // Its reply names the column zoe.
  erase("name", "zoe", false);
  EXPECT_THAT(objects_with("zoe"), testing::Not(IsEmpty())) << "a row still has that field";
  add_event(*table, new_year, "site/door", R"({"zoe":1,"zoe left":true})");
  erase("name", "zoe", true);
  EXPECT_THAT(objects_with("zoe"), IsEmpty());

  table = open_table(store, new_year);
  commit_one(*table, new_year, R"({"zoe":"is a new name"})");
  tidy_up(*table, new_year + one_day);
  EXPECT_EQ(table->damage(), "");
  EXPECT_THAT(*offsets_in(store, table->table().metadata()), ElementsAre(2, 3, 5));
}

TEST_F(Erasing, KeepsAColumnThatALaterRowUses) {
  commit_one(*table, new_year, R"({"zoe":1})");
  add_event(*table, new_year, "site/door", R"({"zoe":2})");
  erase("name", "zoe", true, 1);
  EXPECT_THAT(*offsets_in(store, table->table().metadata()), ElementsAre(1));
  EXPECT_EQ(table->table().metadata().columns.back().name, "zoe");
}

TEST_F(Erasing, ForgetsTheColumnsOfRowsThatWereNotCommitted) {
  add_event(*table, new_year, "site/door", R"({"zoe":1})");
  table->discard_pending();
  commit_one(*table, new_year);
  EXPECT_THAT(objects_with("zoe"), IsEmpty());
}

// The site is also in the bounds of manifests and footers.
TEST_F(Erasing, LeavesNothingOfAWriterThatWakesAfterwards) {
  for (const bool is_rebuilt : {false, true}) {
    store.objects.clear();
    const auto frozen = open_table(store, new_year);
    add_event(*frozen, new_year, "zoe/door", "{}");
    ASSERT_TRUE(frozen->commit(new_year));
    add_event(*frozen, new_year, "zoe/door", R"({"zoe":1})");
    if (is_rebuilt) store.objects.clear();
    table = std::move(*TopicTable::open({&store, "t"}, {}, "fedcba98", new_year, [] { return true; }));
    erase("site", "zoe", false);
    EXPECT_THAT(objects_with("zoe"), IsEmpty());
    EXPECT_FALSE(frozen->commit(new_year));
    EXPECT_TRUE(frozen->table().withdraw());
    EXPECT_THAT(objects_with("zoe"), IsEmpty());
  }
}

TEST_F(Erasing, SweepsAfterAWriterThatWokeAndDied) {
  const auto frozen = std::exchange(table, open_table(store, new_year));
  add_event(*frozen, new_year, "zoe/door", "{}");
  erase("site", "zoe", false);
  EXPECT_FALSE(frozen->commit(new_year));
  EXPECT_THAT(objects_with("zoe"), testing::Not(IsEmpty()));
  table->sweep_soon();
  tidy_up(*table, new_year);
  EXPECT_THAT(objects_with("zoe"), IsEmpty());
}

TEST(Reach, FollowsItsEventsThroughARestoreButNotIntoALaterTopic) {
  Request request = erasure_of("01", "badge", "7", false, 100).request;
  request.made = new_year;
  request.first_records[0] = {0, 1};
  request.last_records[0] = {99, 2};
  const auto reach = [&](const LandmarkFacts& log) {
    const Reach found = reach_in_log(request, {{0, log}});
    return std::pair(found.ends.empty() ? 0 : found.ends[0], found.arrived_by.has_value());
  };
  using Is = std::pair<std::int64_t, bool>;
  EXPECT_EQ(reach({0, 150, true, true}), Is(100, false)) << "the same topic";
  EXPECT_EQ(reach({120, 150}), Is(100, false)) << "retention has taken its events";
  EXPECT_EQ(reach({0, 150, true, false}), Is(0, true)) << "restored, and filled again";
  EXPECT_EQ(reach({0, 50, true}), Is(0, true)) << "restored";
  EXPECT_EQ(reach({0, 150, false, false}), Is(0, false)) << "a later topic";
  request.first_records = request.last_records = {};
  EXPECT_EQ(reach({0, 150, {}, {}, new_year + seconds(-1)}), Is(100, false)) << "version 1";
  EXPECT_EQ(reach({0, 150, {}, {}, new_year + seconds(1)}), Is(0, true)) << "version 1 in a later topic";
}

}  // namespace
}  // namespace edgelog::lake
