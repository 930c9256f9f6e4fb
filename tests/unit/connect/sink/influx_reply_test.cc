#include "connect/sink/influx_reply.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

std::string complaint_of(std::string body) { return complaint_in({400, "Bad Request", {}, std::move(body)}); }

TEST(InfluxReply, ALineThatInfluxDb3CannotParseIsGivenUpWithItsReason) {
  const std::string complaint = complaint_of(
      R"({"error":"parsing failed for write_lp endpoint","data":{"line_number":2,"error_message":"no fields"}})");
  EXPECT_EQ(complaint, "parsing failed for write_lp endpoint: no fields");
  EXPECT_TRUE(blames_points(400, complaint));
  EXPECT_TRUE(blames_points(400, complaint_of(R"({"error":"line protocol parsing error","data":null})")));
  EXPECT_TRUE(blames_points(400, complaint_of(R"({"error":"parsing failed for write_lp endpoint","data":{"orig)")));
}

TEST(InfluxReply, AWrongUrlOrALimitGivesNoPointUp) {
  for (const char* body :
       {R"({"error":"database is required"})", "<html>parsing failed</html>", "",
        R"({"error":"partial write of line protocol occurred","data":[{"error_message":"would exceed 500 columns"}]})"})
    EXPECT_FALSE(blames_points(400, complaint_of(body))) << body;
  EXPECT_FALSE(blames_points(500, "parsing failed"));
}

}  // namespace
}  // namespace edgelog::connect
