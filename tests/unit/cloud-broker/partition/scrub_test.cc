// J4: the journal keeps no copy of a deleted event.
#include <gtest/gtest.h>

#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

bool journal_has(const testing::StoreWorld& world, std::string_view text) {
  for (std::uint32_t slot = 0; slot < world.config.journal_files; ++slot) {
    const Buffer bytes = world.disk.contents(disklog::journal_path(slot)).value_or(Buffer());
    if (as_text(bytes).find(text) != std::string_view::npos) return true;
  }
  return false;
}

void store_value(testing::StoreWorld& world, const char* value) {
  testing::BatchSpec spec;
  spec.value = value;
  ASSERT_EQ(world.append(*world.store->find(testing::partition_id(1)), spec).error, 0);
  world.commit();
}

TEST(Scrub, NoEventStaysInTheJournalForADayAndNoneIsLost) {
  for (const bool trickles : {false, true})
    for (int cut_at = 0; cut_at < 12; ++cut_at) {
      testing::StoreWorld world;
      world.open();
      world.create(1);
      store_value(world, "badge 4711");
      ASSERT_TRUE(journal_has(world, "badge 4711"));
      for (int hour = 0; hour < 23; ++hour) {
        world.tick(seconds(3600));
        if (trickles) store_value(world, "heartbeat");
        if (hour != cut_at) continue;
        world.power_cut(testing::Survival::nothing);
        world.open();
      }
      EXPECT_FALSE(journal_has(world, "badge 4711"));
      store_value(world, "last");
      world.power_cut(testing::Survival::nothing);
      world.open();
      EXPECT_EQ(world.store->find(testing::partition_id(1))->end(), Offset{trickles ? 25 : 2});
      EXPECT_FALSE(world.fatal);
    }
}

}  // namespace
}  // namespace edgelog::broker
