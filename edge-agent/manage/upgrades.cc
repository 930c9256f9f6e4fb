#include "edge-agent/manage/upgrades.h"

#include <algorithm>
#include <utility>

#include "edge-agent/upgrade/adapters/download_file.h"
#include "edge-agent/upgrade/adapters/program.h"

namespace edgelog::agent {
namespace {

// A busy site often has a batch waiting for a moment. That is no backlog.
constexpr Duration backlog_after = seconds(2);

std::optional<upgrade::Offer> undecided_offer(const std::string& data) {
  const upgrade::Folder folder(data);
  return is_undecided(folder.state().phase) ? folder.offer() : std::nullopt;
}

}  // namespace

void limit_linger(Config& core, const std::string& data, const upgrade::Launch& launch) {
  const auto offer = launch.role == upgrade::Role::trial ? undecided_offer(data) : std::nullopt;
  if (!offer) return;
  const Duration most = upgrade::Delivery::linger_max(offer->trial);
  core.defaults.linger = std::min(core.defaults.linger, most);
  for (auto& [topic, stream] : core.streams) stream.linger = std::min(stream.linger, most);
}

Upgrades::Upgrades(const AgentConfig& own, const Program& program, std::optional<enrol::Key> authority, Ports ports)
    : ports_(std::move(ports)),
      metered_(own.link == "metered"),
      launcher_(program.launch.socket),
      delivery_(undecided_offer(own.data), program.launch.role == upgrade::Role::trial),
      fetcher_({own.id, own.data, program.version, upgrade::own_archive(), program.launch, authority},
               fetcher_ports(own.data)),
      next_request_(ports_.loop, [this] { ask(); }) {
  if (const auto offer = program.launch.role == upgrade::Role::trial ? undecided_offer(own.data) : std::nullopt)
    rehearsal_.emplace(
        upgrade::Fetcher::Site{own.id, own.data, program.version, "", program.launch, std::move(authority)}, *offer,
        fetcher_ports(own.data));
  ports_.driver.on_download([this](const uplink::DownloadPart& part) {
    working_fetcher().part_came(io::boottime_now(), part);
    ask();
  });
}

upgrade::Fetcher::Ports Upgrades::fetcher_ports(const std::string& data) {
  return {[this](Bytes request) { return ports_.driver.publish_poll(request); },
          [this, data] { return ports_.driver.disk_full() ? 0 : upgrade::free_bytes_at(data); },
          [this](upgrade::Offer& offer) {
            for (const fleet::Remark& problem : seen_.problems) offer.problems.push_back(problem.subject);
            offer.expects_events = delivery_.is_steady(io::boottime_now(), offer.trial);
          }};
}

void Upgrades::document_came(uplink::Carried document) {
  seen_.answered = true;
  if (document.kind != uplink::Document::upgrade || document.text.size() > uplink::signed_bytes_max) return;
  working_fetcher().order_came(document.text);
  ask();
}

void Upgrades::observe(const std::vector<fleet::Remark>& problems) {
  const Agent& core = ports_.driver.core();
  seen_.taken = static_cast<std::int64_t>(core.counts().events_taken);
  seen_.acknowledged = static_cast<std::int64_t>(core.counts().events_acknowledged);
  seen_.problems = problems;
  seen_.streams.clear();
  for (const StreamStatus& stream : core.status())
    seen_.streams.push_back({stream.state.topic, stream.state.oldest_ms >= 0, stream.in_flight > 0});
}

void Upgrades::tend(const std::vector<fleet::Remark>& problems) {
  if (!launcher_) return;
  const Instant now = io::boottime_now();
  observe(problems);
  std::string trouble = delivery_.trouble(now, seen_);
  if (!ports_.driver.waits_for_link()) link_was_free_at_ = now;
  working_fetcher().tend(now - link_was_free_at_ >= backlog_after);
  ask();
  if (trouble.empty() && rehearsal_) trouble = rehearsal_->trouble();
  if (trouble.empty() && fetcher_.probes()) trouble = "no gateway has sent a part of the download";
  launcher_.tell({trouble, seen_.acknowledged, working_fetcher().offers()});
  if (launcher_.is_asked_to_stop()) ports_.stop();
}

void Upgrades::ask() { next_request_.wake_at(working_fetcher().ask(io::boottime_now())); }

fleet::UpgradeStatus Upgrades::status() const {
  fleet::UpgradeStatus status = fetcher_.status();
  status.metered = metered_;
  if (rehearsal_) status.received = rehearsal_->received();
  return status;
}

}  // namespace edgelog::agent
