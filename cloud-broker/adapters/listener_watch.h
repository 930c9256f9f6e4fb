#pragma once
// Tells operators about the ports for clients, in the log, /readyz and /metrics: whether they are served, whether one
// is open to everybody, and how long the certificate is valid. It also loads changed TLS files. Loop thread only.
#include <map>
#include <string>
#include <vector>

#include "cloud-broker/adapters/listeners.h"
#include "cloud-broker/adapters/shard_loop.h"
#include "common/http/admin.h"

namespace edgelog::broker {

class ListenerWatch {
 public:
  // All outlive it. `node` has recovered.
  ListenerWatch(io::Loop& loop, const Listeners& listeners, ShardLoop& node, http::Readiness& readiness);
  void list_metrics(MetricList& list) const;
  void start();  // once the ports are bound
  void after_turn();

 private:
  void check_certificates();
  void report(const std::string& subject, const std::vector<std::string>& notes);

  const Listeners& listeners_;
  ShardLoop& node_;
  http::Readiness& readiness_;
  io::Alarm alarm_;
  std::map<io::TlsContext*, std::uint64_t> loads_;  // of each context, when it was last looked at
  std::map<std::string, std::vector<std::string>> reported_;
  Gauge exposed_, expiry_seconds_;
  bool served_ = false;
};

}  // namespace edgelog::broker
