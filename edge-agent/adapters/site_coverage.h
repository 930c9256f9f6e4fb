#pragma once
// Keeps the agent's coverage record: it asks the inputs every second whether they hear, and stores the record and its
// gaps in the agent's log. Loop thread.
#include <map>
#include <string>

#include "edge-agent/adapters/inputs/http_input.h"
#include "edge-agent/adapters/inputs/mqtt_input.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"
#include "edge-agent/adapters/inputs/socket_input.h"
#include "edge-agent/agent/input_coverage.h"

namespace edgelog::agent {

class SiteCoverage {
 public:
  SiteCoverage(Driver& driver, const InputRows& rows);

  // Call these for each input, and then tend().
  void watch(const std::string& input, MqttInput& subscriber);
  void watch(const std::string& input, const MqttProxy& proxy);
  void watch(const std::string& input, const HttpInput& http);
  void watch(const std::string& input, const SocketInput& socket);
  void hub_is_down(const std::string& input, Instant since);
  void nothing_fits(const std::string& input, Instant since);
  void stop_cost_nothing() { coverage_.stop_cost_nothing(); }
  void tend();
  void stop();

  // The page for the site's report, as JSON. It is empty until the time is known.
  const std::string& page(bool connected);
  const std::string& box() const { return coverage_.box(); }

 private:
  struct Watched {
    std::uint64_t refused = 0, cut_off = 0, missed_wills = 0, wrong_logins = 0;
    std::int64_t connections = 0;
    std::int64_t connections_max = 0;  // since `back_at`
    std::optional<Instant> back_at;    // when its server could be reached again
    std::optional<Instant> had_room_at;
    bool has_connected = false, has_lost = false;
  };
  Instant now() const { return driver_.now().now; }
  InputCoverage::Span since_last_look() const { return {looked_at_, now()}; }
  void watch_logins(const std::string& input, std::uint64_t wrong);
  void date();
  void store();

  Driver& driver_;
  const Instant started_;
  InputCoverage coverage_;
  std::map<std::string, Watched> inputs_;
  Instant looked_at_, page_changed_at_;
  std::uint64_t held_up_ = 0, events_noted_ = 0;
  std::string page_;
  bool stopping_ = false;
};

}  // namespace edgelog::agent
