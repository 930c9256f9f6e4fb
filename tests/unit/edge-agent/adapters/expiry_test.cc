#include "edge-agent/adapters/enrolment/expiry.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

constexpr WallMillis expiry_date{1'800'000'000'000};  // 2027-01-15 08:00 UTC

std::string problem_at(const CertificateState& certificate, std::int64_t days_before) {
  return expiry_problem(certificate, WallMillis{expiry_date.value() - days_before * 86'400'000});
}

TEST(Expiry, AFailingRenewalIsAProblemFromThirtyDaysBeforeWithDateAndPort) {
  const CertificateState certificate{expiry_date, "site.pem", {"log1:8443", "[fd00::2]:443"}, "connect: timed out"};
  EXPECT_EQ(problem_at(certificate, 31), "");
  EXPECT_EQ(
      problem_at(certificate, 30),
      "the site cannot connect after 2027-01-15 08:00 UTC, when its certificate expires, and it cannot be renewed: "
      "let the site reach TCP port 8443 of log1 or TCP port 443 of [fd00::2], and check that edgelog-enrol runs "
      "there (connect: timed out)");
  EXPECT_EQ(problem_at(certificate, -1), problem_at(certificate, 30));
}

TEST(Expiry, AShortLifeIsNoProblemWhileRenewalWorks) {
  EXPECT_EQ(problem_at({expiry_date, "site.pem", {"log1:8443"}}, 1), "");
}

TEST(Expiry, OtherCausesHaveTheirOwnRemedy) {
  EXPECT_TRUE(problem_at({expiry_date, "site.pem", {}}, 1).ends_with("replace site.pem, or enrol the site"));
  EXPECT_TRUE(problem_at({expiry_date, "site.pem", {"log1:8443"}, "revoked", true}, 1).ends_with("renew it: revoked"));
}

}  // namespace
}  // namespace edgelog::agent
