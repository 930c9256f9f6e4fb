#include "connect/core/mirror.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

TEST(Mirror, FindsEachDifferenceOnceWithinItsCapacity) {
  std::map<std::string, std::string> topic, rows;
  for (int i = 0; i < 200; ++i) topic[std::to_string(i)] = "old";
  for (int i = 100; i < 500; ++i) rows[std::to_string(i)] = i < 150 ? "old" : "new";
  Mirror mirror(30);
  std::size_t written = 0;
  do {
    for (const auto& [key, value] : topic) mirror.learn(key, value, true);
    mirror.begin();
    for (const auto& [key, value] : rows) {
      if (!mirror.covers(key) || mirror.see(key, value) == Mirror::Row::same) continue;
      topic[key] = value;
      ++written;
    }
    ASSERT_LE(mirror.size(), 30U);
    for (const std::string& key : mirror.gone()) written += topic.erase(key);
  } while (mirror.next_range());
  EXPECT_EQ(topic, rows);
  EXPECT_EQ(written, 450U);
}

}  // namespace
}  // namespace edgelog::connect
