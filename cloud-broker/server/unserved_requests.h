#pragma once
// Tells the operator about requests of an API or a version that the broker does not serve. The protocol has no response
// for them, so the broker closes the connection, and most clients then retry without saying why. Shard thread only.
#include <optional>
#include <set>
#include <string>

#include "cloud-broker/server/caller.h"
#include "common/base/bytes.h"
#include "common/base/time.h"

namespace edgelog::broker {

class UnservedRequests {
 public:
  static constexpr std::size_t lines_max = 20;  // in one interval
  static constexpr Duration interval = seconds(60);

  // The line to log for this request. Nothing if the interval already has the same line, or too many.
  std::optional<std::string> report(Instant now, const Caller& caller, Bytes frame);

 private:
  std::set<std::string> reported_;
  Instant interval_ends_{};
};

}  // namespace edgelog::broker
