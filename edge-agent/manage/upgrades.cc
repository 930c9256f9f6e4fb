#include "edge-agent/manage/upgrades.h"

#include <algorithm>
#include <utility>

#include "common/uplink/last_question.h"
#include "edge-agent/upgrade/adapters/download_file.h"
#include "edge-agent/upgrade/adapters/program.h"

namespace edgelog::agent {
namespace {

// A busy site often has a batch waiting for a moment. That is no backlog.
constexpr Duration backlog_after = seconds(2);

// The launcher times a trial from the start of this process, and opening a long log may take minutes of that.
const Instant process_start = io::boottime_now();

// Without dead letters, gaps and the agent's other own streams.
std::int64_t acknowledged_events(const Agent& core) {
  std::int64_t sum = 0;
  for (const StreamStatus& stream : core.status())
    if (!stream.state.topic.starts_with("edgelog."))
      sum += static_cast<std::int64_t>(stream.state.acknowledged.value());
  return sum;
}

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
      acknowledged_before_(acknowledged_events(ports_.driver.core())),
      next_request_(ports_.loop, [this] { ask(); }) {
  ports_.driver.on_download([this](const uplink::DownloadPart& part) { part_came(part); });
  const auto offer = program.launch.role == upgrade::Role::trial ? undecided_offer(own.data) : std::nullopt;
  if (!offer) return;
  rehearsal_.emplace(
      upgrade::Fetcher::Site{own.id, own.data, program.version, "", program.launch, std::move(authority)}, *offer,
      fetcher_ports(own.data));
  confirmation_.emplace(process_start + offer->trial);
}

upgrade::Fetcher::Ports Upgrades::fetcher_ports(const std::string& data) {
  return {[this](Bytes request) { return ports_.driver.publish_poll(request); },
          [this, data] { return ports_.driver.disk_full() ? 0 : upgrade::free_bytes_at(data); },
          [this](upgrade::Offer& offer) {
            for (const fleet::Remark& problem : seen_.problems) offer.problems.push_back(problem.subject);
            offer.expects_events = delivery_.is_steady(io::boottime_now(), offer.trial);
            offer.inputs = delivery_.inputs_lately(io::boottime_now(), offer.trial);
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
  seen_.inputs.clear();
  for (const Intake* const intake : ports_.inputs.intakes())
    seen_.inputs.push_back({intake->options().input, static_cast<std::int64_t>(intake->counts().mapped.value()),
                            static_cast<std::int64_t>(intake->counts().refused.value())});
}

// A backlog from the former version says nothing about this one's inputs.
std::int64_t Upgrades::delivered_events() const {
  const bool has_mapped = std::ranges::any_of(seen_.inputs, [](const auto& input) { return input.mapped > 0; });
  return has_mapped ? std::max<std::int64_t>(0, acknowledged_events(ports_.driver.core()) - acknowledged_before_) : 0;
}

std::string Upgrades::order_to_confirm() const {
  if (rehearsal_->problem().empty()) return rehearsal_->received();
  return rehearsal_->received().empty() ? fetcher_.status().received : "";
}

// A download that the servers have lost is still an answer about the order.
void Upgrades::part_came(const uplink::DownloadPart& part) {
  const bool is_of_trial = rehearsal_ && (part.order == rehearsal_->received() || part.order == order_to_confirm());
  if (is_of_trial && part.state == uplink::PartState::withdrawn) {
    fetcher_.withdrawn();  // Without the offer, every launcher goes back.
    return stop();
  }
  if (is_of_trial) confirmation_->answered(io::boottime_now(), part.position == uplink::last_question_position);
  working_fetcher().part_came(io::boottime_now(), part);
  ask();
}

std::string Upgrades::problem_on_trial(Instant now, std::string problem) {
  const std::int64_t position = confirmation_->is_over(now) ? uplink::last_question_position : 0;
  if (const std::string order = order_to_confirm(); !order.empty() && confirmation_->is_due(now))
    if (ports_.driver.publish_poll(uplink::encode(uplink::DownloadRequest{order, position, 1})))
      confirmation_->asked(now);
  const bool is_confirmed = confirmation_->take() && !stops_;
  if (problem.empty()) problem = rehearsal_->problem();
  if (problem.empty() && !is_confirmed) problem = upgrade::Confirmation::missing;
  return problem;
}

void Upgrades::stop() {
  stops_ = true;
  ports_.stop();
}

void Upgrades::tend(const std::vector<fleet::Remark>& problems) {
  if (!launcher_) return;
  const Instant now = io::boottime_now();
  observe(problems);
  std::string problem = delivery_.problem(now, seen_);
  if (!ports_.driver.waits_for_link()) link_was_free_at_ = now;
  working_fetcher().tend(now - link_was_free_at_ >= backlog_after);
  ask();
  if (rehearsal_) problem = problem_on_trial(now, std::move(problem));
  if (problem.empty() && fetcher_.probes()) problem = "no gateway has sent a part of the download";
  launcher_.tell({problem, delivered_events(), working_fetcher().offers(), upgrade::Delivery::is_of_link(problem)});
  if (launcher_.is_asked_to_stop()) stop();
}

void Upgrades::ask() { next_request_.wake_at(working_fetcher().ask(io::boottime_now())); }

fleet::UpgradeStatus Upgrades::status() const {
  fleet::UpgradeStatus status = fetcher_.status();
  status.metered = metered_;
  if (rehearsal_) status.received = rehearsal_->received();
  return status;
}

}  // namespace edgelog::agent
