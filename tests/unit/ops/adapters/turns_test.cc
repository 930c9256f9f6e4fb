#include "ops/adapters/turns.h"

#include <gtest/gtest.h>

#include <thread>

namespace edgelog::ops {
namespace {

TEST(TurnsTest, OneLoginCannotTakeAllTurns) {
  Turns turns({"tests", 3, 2, 4, milliseconds(1)});
  const auto first = turns.take("greedy"), second = turns.take("greedy");
  EXPECT_TRUE(turns.take("greedy").error().code == Code::full);
  auto other = turns.take("other");
  ASSERT_TRUE(other);
  EXPECT_FALSE(turns.take("third"));
  other->reset();
  EXPECT_TRUE(turns.take("third"));
}

TEST(TurnsTest, WaitersComeInOrderAndOneLoginCannotFillTheQueue) {
  Turns turns({"tests", 1, 1, 2, seconds(3600)});
  auto held = turns.take("holder");
  std::string order;
  const auto queue = [&](const char* login) {
    const std::size_t before = turns.waiting();
    std::thread thread([&turns, &order, login] {
      if (const auto turn = turns.take(login)) order += login;
    });
    while (turns.waiting() == before) std::this_thread::yield();
    return thread;
  };
  std::thread first = queue("b");
  EXPECT_FALSE(turns.take("b"));
  std::thread second = queue("a");
  EXPECT_FALSE(turns.take("c"));
  held->reset();
  first.join();
  second.join();
  EXPECT_EQ(order, "ba");
}

}  // namespace
}  // namespace edgelog::ops
