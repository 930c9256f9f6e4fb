#include "cloud-broker/tier/claims.h"

#include <gtest/gtest.h>

namespace edgelog::broker::tier {
namespace {

class OtherClaimsTest : public ::testing::Test {
 protected:
  static Instant at(int second) { return Instant{} + seconds(second); }
  // At that second, the listing shows a claim that was written at the other.
  void list(int second, int written) {
    const Claim claim{"first", WallMillis{0} + seconds(written + 10), "other", "first-fork"};
    claims.observe(std::vector{*parse_claim(claim_key(claim))}, at(second), WallMillis{0} + seconds(second));
  }
  OtherClaims claims{seconds(10)};
};

TEST_F(OtherClaimsTest, OnlyARecentListingAllowsDeleting) {
  EXPECT_FALSE(claims.is_sole_owner(at(0)));
  claims.observe({}, at(0), WallMillis{0});
  EXPECT_TRUE(claims.is_sole_owner(at(9)));
  EXPECT_FALSE(claims.is_sole_owner(at(10)));
}

TEST_F(OtherClaimsTest, APredecessorsClaimLapsesAndMakesNoRival) {
  list(100, 0);
  list(109, 0);
  EXPECT_FALSE(claims.is_sole_owner(at(111))) << "no listing has shown its silence yet";
  EXPECT_TRUE(claims.rivals().empty());
  list(112, 0);
  EXPECT_TRUE(claims.is_sole_owner(at(112)));
}

// Brokers that have just restarted elect a controller at once, before the former one knows that it is cut off.
TEST_F(OtherClaimsTest, APredecessorsLastRenewalsMakeNoRival) {
  for (const int second : {0, 1, 2}) list(second, second);
  EXPECT_TRUE(claims.rivals().empty());
  EXPECT_FALSE(claims.is_sole_owner(at(2)));
  for (const int second : {3, 4}) list(second, second);
  EXPECT_FALSE(claims.rivals().empty());
}

TEST_F(OtherClaimsTest, WhoeverRenewsIsARivalUntilItFallsSilent) {
  for (const int second : {0, 4, 8, 12}) list(second, second);
  EXPECT_EQ(claims.rivals(), std::set<std::string>{"first-fork"});
  EXPECT_FALSE(claims.is_sole_owner(at(12)));
  list(22, 12);
  EXPECT_TRUE(claims.rivals().empty() && claims.is_sole_owner(at(22)));
}

}  // namespace
}  // namespace edgelog::broker::tier
