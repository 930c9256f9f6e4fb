#pragma once
// What runs beside the writer of each lake, on every worker: its survey and, if it has one, its catalog.
#include <deque>
#include <string>

#include "common/http/admin.h"
#include "connect/worker/connectors.h"

namespace edgelog::connect {

class LakeServices {
 public:
  // `config` and this object outlive the connectors' threads.
  void add_connectors(const ConnectConfig& config, http::Readiness& readiness, Connectors& connectors);
  // The latest survey of each lake. Any thread.
  std::string json() const;

 private:
  std::deque<http::Shared<std::string>> surveys_;
};

}  // namespace edgelog::connect
