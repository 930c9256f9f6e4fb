// What the broker logs about requests that it cannot answer.
#include "cloud-broker/server/unserved_requests.h"

#include <gtest/gtest.h>

#include "common/wire/codec.h"

namespace edgelog::broker {
namespace {

std::string reported(UnservedRequests& log, Duration time, std::int16_t api, std::int16_t version,
                     const std::string& client_id) {
  Buffer frame;
  wire::Encoder encoder(frame, 0, false);
  encoder.field(api);
  encoder.field(version);
  encoder.field(std::int32_t{1});
  encoder.field(client_id);
  return log.report(Instant{} + time, Caller::unchecked("/10.0.0.7"), frame).value_or("");
}

TEST(UnservedRequests, NameTheClientTheApiAndTheVersion) {
  UnservedRequests log;
  EXPECT_TRUE(
      reported(log, {}, 1, 99, "billing")
          .starts_with(R"(client "billing" at 10.0.0.7 sent Fetch (API 1) version 99, but this broker serves)"));
  EXPECT_TRUE(reported(log, {}, 76, 1, "a\nb").starts_with(R"(client "a\x0ab" at 10.0.0.7 sent API 76 version 1,)"));
}

TEST(UnservedRequests, AreReportedOnceAMinuteAndNeverWithoutLimit) {
  UnservedRequests log;
  std::size_t lines = 0;
  for (int i = 0; i < 100; ++i) lines += reported(log, seconds(1), 1, 99, "billing").empty() ? 0U : 1U;
  EXPECT_EQ(lines, 1U);
  for (int i = 0; i < 100; ++i) lines += reported(log, seconds(60), 1, 99, std::to_string(i)).empty() ? 0U : 1U;
  EXPECT_EQ(lines, UnservedRequests::lines_max);
  EXPECT_NE(reported(log, seconds(61), 1, 99, "billing"), "");
}

}  // namespace
}  // namespace edgelog::broker
