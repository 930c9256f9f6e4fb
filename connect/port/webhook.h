#pragma once
#include <string>
#include <string_view>

#include "connect/port/log.h"

namespace edgelog::connect {

class Webhook {
 public:
  virtual ~Webhook() = default;
  struct Reply {
    int status = 0;      // of HTTP; 0: there was no answer
    std::string reason;  // what the server or the network said, in one line
    Duration retry_after{};
    std::string body = {};  // its beginning
  };
  // Posts one body and waits for the answer.
  virtual Reply post(std::string_view body, const std::vector<Header>& headers) = 0;
};

}  // namespace edgelog::connect
