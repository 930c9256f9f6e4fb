#include "common/io/child.h"

#include <gtest/gtest.h>

namespace edgelog::io {
namespace {

TEST(ChildProcess, GivesItsExitCode) {
  const auto child = spawn({"sh", "-c", "exit $#", "sh", "two words", "", "; exit 9"});
  ASSERT_TRUE(child);
  EXPECT_EQ(wait_for_exit(*child), 3);
  EXPECT_TRUE(succeeds({"true"}));
}

TEST(ChildProcess, HasFailedIfASignalEndsIt) { EXPECT_FALSE(succeeds({"sh", "-c", "kill -9 $$"})); }

TEST(ChildProcess, HasFailedIfItsProgramIsMissing) {
  EXPECT_FALSE(succeeds({"/no/such/program"}));
  EXPECT_TRUE(replace_process({"/no/such/program"}).code == Code::not_found);
}

}  // namespace
}  // namespace edgelog::io
