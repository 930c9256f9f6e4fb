#include "cli/fleet/rollout.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "cli/fleet/order_size.h"
#include "cli/fleet/wave_runner.h"
#include "common/text/strings.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::size_t questions_at_once = 200;
constexpr std::int64_t bundle_suspected_ms = 86'400'000;

using Planned = std::vector<const PlannedSite*>;

class Rollout {
 public:
  Rollout(const RolloutOptions& options, const OrderSender& sender, const Asker& asker)
      : options_(options), sender_(sender), asker_(asker), log_(sender.log), tally_(options.json) {}

  Result<int> run(const std::vector<PlannedSite>& given) {
    TRY(check_choice(given));
    TRY(sender_.signer.sign({}));  // a missing sudo shows before anything is written
    TRY(log_.read_on());
    TRY(log_.refresh_online());
    TRY(prepare(given));
    sort_out(sites_);
    TRY(options_.dry_run ? check_at_sites() : run_waves());
    if (!options_.dry_run) TRY(withdraw_left_out());
    return tally_.finish();
  }

 private:
  Status prepare(const std::vector<PlannedSite>& given) {
    const auto uses = TAKE(options_.uses ? Result<FieldUses>(*options_.uses) : read_field_uses(sender_.cluster));
    sites_ = sender_.allow_loss ? given : with_needed_fields(given, uses, log_);
    TRY(check_room());
    if (!options_.dry_run) TRY(change_labels(sites_));
    return options_.explain_labels ? options_.explain_labels(log_.snapshot()) : Ok{};
  }

  bool is_chosen(const PlannedSite& site) const { return std::ranges::includes(site.row.labels, options_.only); }

  // A site checks only the fields that its order names.
  Status check_room() const {
    for (const PlannedSite& site : sites_) {
      if (!site.bundle || !is_chosen(site) || !obstacle(site).empty() || sender_.is_current(site)) continue;
      if (const std::size_t bytes = order_bytes(*site.bundle); bytes > fleet::order_bytes_max)
        return Error{
            Code::invalid,
            fmt::format("{}: the bundle leaves no room for the {} that rules and queries use: expected at most "
                        "64 KiB with them, got {} KiB. Nothing was sent; shorten its mappings, or pass "
                        "--allow-loss to go without the check that it keeps those fields",
                        site.row.place, plural(std::ssize(site.bundle->needed_fields), "field"), bytes / 1024 + 1)};
    }
    return Ok{};
  }

  // "North" beside "north" is a slip, and that site must not be left out in silence.
  Status check_choice(const std::vector<PlannedSite>& sites) const {
    for (const PlannedSite& site : sites)
      for (const auto& [name, value] : options_.only) {
        const auto own = site.row.labels.find(name);
        if (own == site.row.labels.end() || own->second == value) continue;
        if (text::lower_case(own->second) == text::lower_case(value))
          return Error{Code::invalid, fmt::format(R"({}: {} is "{}", but --label has "{}"; spell them alike)",
                                                  site.row.place, name, own->second, value)};
      }
    if (std::ranges::any_of(sites, [this](const PlannedSite& site) { return is_chosen(site); })) return Ok{};
    return Error{Code::invalid, "--label: no site in sites.csv has that; nothing was sent"};
  }

  Status change_labels(const std::vector<PlannedSite>& sites) {
    const auto changed = TAKE(write_labels(sender_.cluster, log_, sites));
    if (changed > 0) tally_.say("labels: changed for " + plural(changed, "site"));
    return Ok{};
  }

  // An empty cell takes no bundle away, and that must not pass for done.
  SiteOutcome without_bundle(const std::string& agent) const {
    const auto& record = log_.site(agent).record;
    if (!record || record->report.running.serial == 0) return {"without a bundle"};
    return {"skipped", fmt::format("its row names no bundle, but it still runs {}; a bundle with an empty bundle.toml "
                                   "returns it to its own file",
                                   record->report.running.bundle)};
  }

  // An order that waits from an earlier command may be the very one that this command is to undo.
  Status withdraw_left_out() {
    std::erase_if(left_out_, [this](const std::string& agent) { return !has_open_order(log_.site(agent)); });
    TRY(withdraw_orders(sender_.cluster, fleet::Kind::order, {left_out_.begin(), left_out_.end()}));
    if (!left_out_.empty())
      tally_.say(
          fmt::format("withdrew {}; a trial that has begun goes on", plural(std::ssize(left_out_), "open order")));
    return Ok{};
  }

  // A serial is the time of its order. A site that goes offline with an old bundle must not hold up new sites.
  bool may_be_victim(const std::string& agent) const {
    return has_vanished(log_, agent) &&
           log_.site(agent).record->report.running.serial > io::wall_now().value() - bundle_suspected_ms;
  }

  // A site that runs the bundle already gets no order, and so keeps the events that it makes.
  std::string obstacle(const PlannedSite& site) const {
    std::string why = log_.obstacle(site.row.agent);
    if (!why.empty() || site.retired.text.empty() || sender_.is_current(site)) return why;
    // A version on trial may still go back.
    const fleet::Report& report = log_.site(site.row.agent).record->report;
    const std::string& version = report.upgrade.running.number.empty() ? report.version : report.upgrade.running.number;
    if (std::is_gteq(fleet::compare({version}, {std::string(agent::plain_names_version)}))) return {};
    return fmt::format("its agent is of {}, where {} means a superseded mapping; write {} (docs/install/upgrade.md)",
                       version, site.retired.text, site.retired.instead);
  }

  void sort_out(const std::vector<PlannedSite>& sites) {
    std::map<std::string, Waves::Done> done;
    EarlierGroups earlier;
    Outcomes settled;
    for (const PlannedSite& site : sites) {
      const std::string& agent = site.row.agent;
      if (!is_chosen(site)) continue;
      if (!site.bundle) {
        settled[agent] = without_bundle(agent);
        left_out_.insert(agent);
        continue;
      }
      by_agent_[agent] = &site;
      Waves::Done& of_bundle = done[site.row.bundle];
      if (std::string why = obstacle(site); !why.empty()) {
        settled[agent] = {"skipped", std::move(why)};
        left_out_.insert(agent);
      } else if (sender_.is_current(site) && may_be_victim(agent)) {
        settled[agent] = {"offline", "it has gone offline after its trial; to go on without it, leave its row out"};
        earlier[site.row.bundle].agents.push_back(agent);
      } else if (sender_.is_current(site)) {
        settled[agent] = {"unchanged"};
        if (!log_.is_online(agent)) continue;  // It proves nothing.
        of_bundle.add(log_.site(agent).record->report.running.messages);
        earlier[site.row.bundle].agents.push_back(agent);
      } else {
        (log_.is_online(agent) ? online_ : offline_).push_back(&site);
      }
    }
    std::ranges::stable_partition(online_, [this](const PlannedSite* site) { return sender_.is_under_way(*site); });
    std::map<std::string, std::vector<std::string>> waiting;
    for (const PlannedSite* site : online_) waiting[site->row.bundle].push_back(site->row.agent);
    for (const PlannedSite* site : offline_)
      if (!sender_.is_under_way(*site)) earlier[site->row.bundle].goes_on = true;
    for (const auto& [bundle, so_far] : done)
      waves_.add(bundle, {waiting[bundle], so_far, !options_.allow_idle}, earlier[bundle]);
    tally_.add("before", settled);
  }

  Status check_at_sites() {
    Outcomes outcomes;
    for (std::span<const PlannedSite* const> left = online_; !left.empty();) {
      std::vector<fleet::Question> questions;
      for (; !left.empty() && questions.size() < questions_at_once; left = left.subspan(1)) {
        const PlannedSite& site = *left.front();
        questions.push_back({.agent = site.row.agent,
                             .what = std::string(fleet::ask::check),
                             .bundle = *site.bundle,
                             .allow_loss = sender_.allow_loss});
        outcomes[site.row.agent] = {"silent", "it has not answered"};
      }
      show_progress(fmt::format("Checking: {} left", plural(std::ssize(left) + std::ssize(questions), "site")));
      const auto answers = TAKE(asker_.ask_all(std::move(questions)));
      for (const auto& [agent, answer] : answers)
        if (outcomes.contains(agent))
          outcomes[agent] = answer.ok ? SiteOutcome{"accepted", answer.text} : SiteOutcome{"refused", answer.verdict};
    }
    for (const PlannedSite* site : offline_) outcomes[site->row.agent] = {"offline"};
    tally_.add("dry run", outcomes);
    return Ok{};
  }

  Status run_waves() {
    const auto left = [this](const std::string& agent) -> std::optional<SiteOutcome> {
      const fleet::OrderStatus& running = log_.site(agent).record->report.running;
      if (running.digest == by_agent_.at(agent)->digest) return std::nullopt;
      return running.serial == 0 ? SiteOutcome{"reverted", "it has lost its bundle"} : SiteOutcome{"replaced"};
    };
    WaveCheck check({sender_.trial, sender_.timeout, false, !options_.allow_idle},
                    check_ports(sender_.cluster, log_, left));
    const auto stop = TAKE(waves_.run(wave_ports(sender_, by_agent_, check), tally_));
    return stop ? hold_back(*stop) : serve_offline();
  }

  Status hold_back(const WaveStop& stop) {
    const char* const quiet =
        "no site that runs it has stored an event meanwhile; repeat the command, or add --allow-idle";
    tally_.say(fmt::format("stopped at bundle {}: {}", stop.group,
                           stop.cause == WaveStop::Cause::quiet ? quiet : stop.why.c_str()));
    Outcomes held;
    for (const std::string& agent : waves_.waiting()) held[agent] = {"not sent"};
    for (const PlannedSite* site : offline_) held[site->row.agent] = {"not sent"};
    // Of the sites that had their turn, only the silent ones have this command's order open.
    for (const auto& [agent, site] : by_agent_)
      if (held.contains(agent) || sender_.is_under_way(*site)) left_out_.insert(agent);
    tally_.add("the rest", held);
    return Ok{};
  }

  Status serve_offline() {
    Planned queued;
    Outcomes outcomes;
    for (const PlannedSite* site : offline_) {
      const bool trusted = options_.allow_idle || waves_.is_proven(site->row.bundle) || sender_.is_under_way(*site);
      if (trusted) queued.push_back(site);
      if (!trusted) left_out_.insert(site->row.agent);
      outcomes[site->row.agent] =
          trusted
              ? SiteOutcome{"queued"}
              : SiteOutcome{"not sent", "no online site has mapped a message with its bundle; --allow-idle sends it"};
    }
    if (!queued.empty()) TRY(sender_.send(queued));
    tally_.add("offline", outcomes);
    return Ok{};
  }

  const RolloutOptions& options_;
  const OrderSender& sender_;
  const Asker& asker_;
  SiteLog& log_;
  RolloutTally tally_;
  std::vector<PlannedSite> sites_;
  std::map<std::string, const PlannedSite*> by_agent_;
  Planned online_, offline_;  // that lack their bundle
  WaveRunner waves_;
  std::set<std::string> left_out_;  // that are to have no order waiting for them
};

}  // namespace

Result<std::int64_t> write_labels(Cluster& cluster, const SiteLog& log, const std::vector<PlannedSite>& sites) {
  Writer writer(cluster, std::string(fleet::sites_topic));
  for (const PlannedSite& site : sites)
    if (log.site(site.row.agent).labels != site.row.labels)
      TRY(writer.add(PartitionIndex{0}, as_bytes(fleet::key_of(fleet::Kind::labels, site.row.agent)),
                     as_bytes(fleet::encode_labels(site.row.labels))));
  TRY(writer.flush());
  return writer.stored().events;
}

Result<int> roll_out(const std::vector<PlannedSite>& sites, const RolloutOptions& options, const OrderSender& sender,
                     const Asker& asker) {
  return Rollout(options, sender, asker).run(sites);
}

}  // namespace edgelog::ops::cli
