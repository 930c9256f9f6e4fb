#pragma once
// What holds up some agents and needs the operator, such as a missing right, for /readyz. An obstacle goes when the
// same thing succeeds, or when nobody has met it for a while. Pure.
#include <map>
#include <string>

#include "common/base/time.h"

namespace edgelog::gateway {

// "the log does not let this gateway ACTION topic TOPIC", with the remedy.
std::string denial_text(std::string_view action, std::string_view topic);

class Obstacles {
 public:
  void met(const std::string& subject, std::string reason, Instant now);
  void passed(const std::string& subject) { by_subject_.erase(subject); }
  // The first one and how many more; empty if there is none.
  std::string problem(Instant now);

 private:
  struct Obstacle {
    std::string reason;
    Instant latest;
  };
  std::map<std::string, Obstacle> by_subject_;  // bounded by the listed topics
};

}  // namespace edgelog::gateway
