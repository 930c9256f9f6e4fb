#include "common/base/log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace edgelog {
namespace {

std::string logged(const std::string& outside_text) {
  testing::internal::CaptureStderr();
  LOG(error, "client {}", outside_text);
  const std::string line = testing::internal::GetCapturedStderr();
  return line.substr(line.find("client "));
}

TEST(Log, OutsideTextCannotBeginALineOrSteerATerminal) {
  EXPECT_EQ(logged("a\nE forged\r\x1b[2J\x7f"), "client a\\nE forged\\x0d\\x1b[2J\\x7f\n");
  EXPECT_EQ(logged("\u0085\u009b\u2028"), "client \\xc2\\x85\\xc2\\x9b\\xe2\\x80\\xa8\n");
  EXPECT_EQ(logged(std::string(1, '\0')), "client \\x00\n");
}

TEST(Log, KeepsOrdinaryText) { EXPECT_EQ(logged("Küche 21 °C \"東\""), "client Küche 21 °C \"東\"\n"); }

TEST(Log, CutsALineThatTheJournalWouldSplit) {
  const std::string line = logged(std::string(100'000, '\n'));
  EXPECT_LT(line.size(), 17U << 10);
  EXPECT_THAT(line, testing::EndsWith(" more bytes)\n"));
}

}  // namespace
}  // namespace edgelog
