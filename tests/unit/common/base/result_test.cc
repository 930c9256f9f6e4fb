#include "common/base/result.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace edgelog {
namespace {

static_assert(!std::is_copy_constructible_v<Result<std::unique_ptr<int>>>);
static_assert(std::is_nothrow_move_constructible_v<Result<std::unique_ptr<int>>>);

TEST(Result, CopiesAndMovesItsValue) {
  const auto value = std::make_shared<int>(7);
  {
    Result<std::shared_ptr<int>> first = value;
    const Result<std::shared_ptr<int>> copy = first;
    const Result<std::shared_ptr<int>> moved = std::move(first);
    EXPECT_EQ(*copy, value);
    EXPECT_EQ(*moved, value);
    EXPECT_EQ(value.use_count(), 3);
  }
  EXPECT_EQ(value.use_count(), 1);
}

TEST(Result, AssignmentSwitchesBetweenValueAndError) {
  const auto value = std::make_shared<int>(7);
  const std::string reason(100, 'x');
  const Result<std::shared_ptr<int>> failed = Error{Code::full, reason};
  Result<std::shared_ptr<int>> result = value;

  result = failed;
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().code, Code::full);
  EXPECT_EQ(result.error().what, reason);
  EXPECT_EQ(failed.error().what, reason);
  EXPECT_EQ(value.use_count(), 1);

  result = value;
  ASSERT_TRUE(result);
  EXPECT_EQ(*result, value);
}

}  // namespace
}  // namespace edgelog
