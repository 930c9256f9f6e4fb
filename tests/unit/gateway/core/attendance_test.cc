#include "gateway/core/attendance.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

class AttendanceTest : public ::testing::Test {
 protected:
  void connect() {
    attendance.connected();
    attendance.can_read(true);
  }
  void join() {
    connect();
    attendance.token_answered(true);
    ASSERT_TRUE(attendance.wanted(now));
  }
  Attendance attendance{seconds(10)};
  Instant now{1'000'000'000};
};

TEST_F(AttendanceTest, JoinsOnceTheServerHasTakenTheToken) {
  EXPECT_FALSE(attendance.wanted(now));
  connect();
  EXPECT_FALSE(attendance.wanted(now));
  attendance.token_answered(true);
  EXPECT_TRUE(attendance.wanted(now));
  EXPECT_EQ(attendance.deadline(), never);
}

TEST_F(AttendanceTest, LeavesWhenMqttWasAwayForAWhileAndComesBackWithIt) {
  join();
  attendance.disconnected(now);
  EXPECT_TRUE(attendance.wanted(now + seconds(9)));
  EXPECT_EQ(attendance.deadline(), now + seconds(10));
  EXPECT_FALSE(attendance.wanted(now + seconds(10)));
  EXPECT_EQ(attendance.deadline(), never);
  now = now + seconds(20);
  connect();
  EXPECT_FALSE(attendance.wanted(now));
  attendance.token_answered(true);
  EXPECT_TRUE(attendance.wanted(now));
}

TEST_F(AttendanceTest, AConnectionThatComesAndGoesIsNone) {
  join();
  attendance.disconnected(now);
  connect();
  attendance.disconnected(now + seconds(8));
  EXPECT_EQ(attendance.deadline(), now + seconds(10));
  connect();
  attendance.token_answered(true);
  EXPECT_TRUE(attendance.wanted(now + seconds(30)));
}

// A deadline that has passed and stays one keeps its driver awake for as long as the outage lasts.
TEST_F(AttendanceTest, AnAbsenceThatIsOverIsNoDeadline) {
  join();
  attendance.disconnected(now);
  now = attendance.deadline();
  EXPECT_FALSE(attendance.wanted(now));
  EXPECT_EQ(attendance.deadline(), never);
  connect();
  attendance.disconnected(now + seconds(1));
  EXPECT_EQ(attendance.deadline(), never);
}

TEST_F(AttendanceTest, WhatTheServerRefusesKeepsItOut) {
  connect();
  attendance.filters_refused(true);
  attendance.token_answered(true);
  EXPECT_FALSE(attendance.wanted(now));
  attendance.filters_refused(false);
  EXPECT_TRUE(attendance.wanted(now));
  attendance.token_answered(false);
  EXPECT_FALSE(attendance.wanted(now));
  attendance.token_answered(true);
  EXPECT_TRUE(attendance.wanted(now));
  attendance.filters_refused(true);
  EXPECT_FALSE(attendance.wanted(now));
}

TEST_F(AttendanceTest, WhoCannotReadStaysOut) {
  attendance.connected();
  attendance.token_answered(true);
  EXPECT_FALSE(attendance.wanted(now)) << "nothing came yet";
  attendance.can_read(true);
  EXPECT_TRUE(attendance.wanted(now));
  attendance.can_read(false);
  EXPECT_FALSE(attendance.wanted(now));
}

TEST_F(AttendanceTest, NoEndedOneJoinsAgain) {
  join();
  attendance.end();
  attendance.token_answered(true);
  EXPECT_FALSE(attendance.wanted(now));
}

}  // namespace
}  // namespace edgelog::gateway
