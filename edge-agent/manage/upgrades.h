#pragma once
// Joins the site's half of `edgelog fleet upgrade` (edge-agent/upgrade) to the driver and the report. Loop thread.
#include <functional>
#include <optional>
#include <vector>

#include "common/io/loop.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/site_inputs.h"
#include "edge-agent/agent/driver.h"
#include "edge-agent/upgrade/adapters/fetcher.h"
#include "edge-agent/upgrade/adapters/launcher_link.h"
#include "edge-agent/upgrade/adapters/rehearsal.h"
#include "edge-agent/upgrade/confirmation.h"
#include "edge-agent/upgrade/delivery.h"

namespace edgelog::agent {

struct Program {
  fleet::Version version;
  upgrade::Launch launch;
};

// On trial, shortens each linger so that the trial sees events arrive.
void limit_linger(Config& core, const std::string& data, const upgrade::Launch& launch);

class Upgrades {
 public:
  struct Ports {
    io::Loop& loop;
    Driver& driver;
    const SiteInputs& inputs;
    std::function<void()> stop;  // The launcher asks for it.
  };
  Upgrades(const AgentConfig& own, const Program& program, std::optional<enrol::Key> authority, Ports ports);

  // A rehearsal keeps the former key: it repeats the order that this key signed, and installs nothing.
  void trust(enrol::Key authority) { fetcher_.trust(std::move(authority)); }
  // Any document; each shows that a gateway answers.
  void document_came(uplink::Carried document);
  // About once a second, with the reasons of /readyz.
  void tend(const std::vector<fleet::Remark>& problems);

  fleet::UpgradeStatus status() const;
  bool is_between_versions() const { return fetcher_.is_between_versions(); }

 private:
  upgrade::Fetcher::Ports fetcher_ports(const std::string& data);
  // A version on trial rehearses through the very calls that its next upgrade will need.
  upgrade::Fetcher& working_fetcher() { return rehearsal_ ? rehearsal_->fetcher() : fetcher_; }
  void observe(const std::vector<fleet::Remark>& problems);
  void ask();
  // The hash of the order on trial. It is empty while the rehearsal fetches, since a gateway keeps one request a site.
  std::string order_to_confirm() const;
  void part_came(const uplink::DownloadPart& part);
  std::string problem_on_trial(Instant now, std::string problem);
  std::int64_t delivered_events() const;
  void stop();

  const Ports ports_;
  const bool metered_;
  const upgrade::LauncherLink launcher_;
  upgrade::Delivery delivery_;
  upgrade::Delivery::Seen seen_;
  upgrade::Fetcher fetcher_;
  std::optional<upgrade::Rehearsal> rehearsal_;
  std::optional<upgrade::Confirmation> confirmation_;
  bool stops_ = false;
  const std::int64_t acknowledged_before_;  // this run
  io::Alarm next_request_;
  Instant link_was_free_at_{};
};

}  // namespace edgelog::agent
