#pragma once
// Keeps the site's report. The driver tells the gateway its hash, and the gateway asks for it if the log has another.
// Loop thread.
#include <optional>
#include <string>

#include "edge-agent/agent/driver.h"
#include "edge-agent/manage/health.h"

namespace edgelog::agent {

struct OrdersShown {
  fleet::OrderStatus running, last;
  std::string received = {};  // the hash of the last order that came, whatever became of it
};

class Reporter {
 public:
  Reporter(Driver& driver, std::string version, std::string site, std::string box, std::uint64_t seed);

  const std::string& run() const { return report_.run; }
  void observe(const Remarks& seen, bool connected);
  void show_writes(std::int64_t bytes_per_day);
  void show_coverage(const std::string& page);
  void show_mappings(const std::map<std::string, std::string>& by_input);
  // Only a managed site calls this. The change is told at once, since a wave waits for it.
  void show(const OrdersShown& orders);
  void show(const fleet::UpgradeStatus& upgrade);
  // The gateway has asked for the report.
  void send();

 private:
  void update();

  Driver& driver_;
  const std::string box_;
  Health health_;
  fleet::Report report_;
  std::optional<std::string> order_;
  std::string text_;  // of report_; empty until its health is known
};

}  // namespace edgelog::agent
