#pragma once
// What a site says of a certificate that is about to expire. Pure.
#include <string>
#include <vector>

#include "common/base/time.h"

namespace edgelog::agent {

inline constexpr Duration expiry_warning = seconds(30 * 86'400);

struct CertificateState {
  WallMillis expires;
  std::string file;
  std::vector<std::string> services;  // HOST:PORT of those that renew it; empty: nothing does
  std::string failure = {};           // of the last attempt; empty: it succeeded
  bool refused = false;               // the service was reached, and `failure` is its reason
};

// A sentence with the date and the remedy; empty while there is time, or while renewal works.
std::string expiry_problem(const CertificateState& certificate, WallMillis now);

}  // namespace edgelog::agent
