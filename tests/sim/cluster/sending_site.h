#pragma once
// A site with its gateway, which goes on sending whatever the operator does. It repeats each event until the log has
// acknowledged it, and asks for its topic whenever that is missing.
#include <memory>
#include <vector>

#include "tests/sim/cluster/installation.h"

namespace edgelog::sim::cluster {

class SendingSite {
 public:
  static constexpr const char* topic = "site-events";

  SendingSite(Events& events, Prng& random) : events_(events), random_(random) {}

  void send_to(Installation& installation);
  // The number of the event that awaits its acknowledgement. All earlier ones have had theirs.
  std::int64_t next() const { return next_; }

 private:
  void send();
  void create_topic();
  void go_on(Duration pause);

  Events& events_;
  Prng& random_;
  std::vector<std::unique_ptr<Caller>> callers_;  // The network may still call the earlier ones.
  int brokers_ = 1, asked_ = 0;
  std::int64_t next_ = first_site_event;
  ProducerId producer_{std::int64_t{1} << 62};
  std::int32_t sequence_ = 0;
};

}  // namespace edgelog::sim::cluster
