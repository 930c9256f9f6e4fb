// The thread that keeps the faults and the alarms, and has their messages sent.
#include <fmt/core.h>

#include <array>
#include <thread>

#include "common/base/log.h"
#include "common/worker/pause.h"
#include "ops/kafka/compaction.h"
#include "ops/kafka/undone.h"
#include "ops/model/announcements.h"
#include "ops/model/document.h"
#include "ops/model/format.h"
#include "ops/model/loss_alerts.h"
#include "watch/dispatcher.h"
#include "watch/stored_alerts.h"

namespace edgelog::ops::watch {
namespace {

using Channel = Dispatcher::Channel;

constexpr Duration turn_period = milliseconds(200), metadata_period = milliseconds(500), chores_period = seconds(1);

// What people have set is stored only in these.
constexpr std::array settings_topics{alerts_topic,  devices_topic,   watch_topic,        undone_topic,
                                     workers_topic, "edgelog.sites", "edgelog.pipeline", "edgelog.connect.erasures"};

// What this instance holds during one term.
struct Term {
  Term(const WatchConfig& config, Cluster& cluster, std::int64_t its_number)
      : number(its_number), alerts(config, cluster), state(cluster, watch_topic) {}

  const std::int64_t number;
  StoredAlerts alerts;
  TableWriter state;
  std::string state_text;
  Instant state_due{}, chores_due{};
  Instant surveyed_at{};         // of the last survey that the ledger has seen
  std::vector<Finding> mishaps;  // of that survey
};

class Alerting {
 public:
  Alerting(const WatchConfig& config, Board& board) : config_(config), board_(board) {}

  void run() {
    while (!board_.stopping) {
      const Instant began = io::boottime_now();
      paused_ = worker::is_paused();
      board_.readiness.note("alerts",
                            paused_ ? std::vector{std::string(worker::pause_reason)} : std::vector<std::string>{});
      behind_ = false;
      const Status done = take_turn();
      note_outcome(done);
      tell_from_memory(done);
      report_problems();
      if (!behind_) board_.rest(cluster_, (began + (done ? turn_period : seconds(1))) - io::boottime_now());
    }
    finish();
  }

 private:
  std::string problem_of(std::string_view subject) const {
    for (const auto& [name, reason] : board_.readiness.reasons())
      if (name == subject) return reason;
    return "";
  }

  void note_outcome(const Status& done) {
    const std::string problem = done ? "" : done.error().what;
    if (!done && problem != last_problem_) LOG(warning, "{}; retrying", problem);
    if (done && !last_problem_.empty()) LOG(info, "the log answers again");
    board_.readiness.report("alerts", last_problem_ = problem);
  }

  Status take_turn() {
    const std::int64_t term = board_.term();
    if (term_ && term_->number != term) term_.reset();
    if (term == 0) {
      dispatcher_.stand_by();
      const std::string problem = problem_of("election");
      if (problem.empty() && board_.term() == 0) board_.readiness.clear("start");
      return problem.empty() || problem == not_elected_yet ? Status(Ok{}) : Error{Code::timeout, problem};
    }
    // Without the sites' labels, an alarm would not reach its destinations.
    const Board::Surveyed surveyed = board_.surveyed.load();
    if (surveyed.term != term) return last_problem_.empty() ? Status(Ok{}) : Error{Code::timeout, last_problem_};
    Status done = surveyed.snapshot ? work(surveyed) : Ok{};
    if (!done) term_.reset();
    return done && !surveyed.error.empty() ? Error{Code::timeout, surveyed.error} : done;
  }

  Status refresh() {
    return term_ ? term_->alerts.refresh() : cluster_.retrying([this] { return cluster_.refresh(); });
  }

  Status work(const Board::Surveyed& surveyed) {
    if (!term_ || io::boottime_now() >= metadata_due_) {
      TRY(refresh());
      metadata_due_ = io::boottime_now() + metadata_period;
    }
    if (!term_) {
      for (const char* topic : {alerts_topic, devices_topic, watch_topic}) TRY(ensure_table(cluster_, topic));
      TRY(term_.emplace(config_, cluster_, surveyed.term).alerts.load());
    }
    if (!paused_) TRY(update_and_send(surveyed));
    check_compaction();
    if (io::boottime_now() < term_->chores_due) return Ok{};
    term_->chores_due = io::boottime_now() + chores_period;
    if (!paused_) {
      term_->alerts.tidy();
      dispatcher_.send_digests(term_->alerts.faults(), board_.digests.load(),
                               term_->alerts.digest_sources(term_->mishaps, *surveyed.sites));
      if (surveyed.error.empty()) ping_outside();
    }
    return write_state(*surveyed.sites);
  }

  // Refusing to work would hold alarms back, so a topic that this login cannot mend is a fault.
  void check_compaction() {
    if (io::boottime_now() < compaction_due_) return;
    compaction_due_ = io::boottime_now() + seconds(60);
    std::string problem;
    for (const char* topic : settings_topics) {
      const Status kept = keep_settings(cluster_, topic);
      if (!kept && kept.error().code == Code::timeout) return;
      if (!kept && problem.empty()) problem = kept.error().what;
    }
    board_.readiness.report("compaction", problem);
  }

  Status update_and_send(const Board::Surveyed& surveyed) {
    StoredAlerts& alerts = term_->alerts;
    collect();
    const EventPlaces untried = board_.untried.load();
    const auto caught_up = TAKE(alerts.follow_log(*surveyed.sites, untried));
    if (!untried.empty()) board_.untried.store({});
    behind_ = !caught_up;
    if (std::exchange(term_->surveyed_at, surveyed.at) != surveyed.at) {
      const Observation nothing_known{{}, [](const std::string&, const std::string&) { return true; }};
      Observation seen = surveyed.error.empty() ? observe(*surveyed.snapshot) : nothing_known;
      std::ranges::copy(dispatcher_.long_pauses(), std::back_inserter(seen.findings));
      leave_out_full_disks(seen);
      term_->mishaps = past_mishaps(*surveyed.snapshot);
      alerts.update_faults(std::move(seen), *surveyed.sites);
    }
    for (const Notice& ended : unstored_.take_ended_disks()) alerts.faults().archive(ended);
    TRY(alerts.flush());
    dispatcher_.note_marks_stored();
    if (board_.term() != term_->number) return Ok{};
    dispatcher_.send_news(alerts.alarms(), Channel::dangers);
    dispatcher_.send_news(alerts.alarms(), Channel::alarms);
    dispatcher_.send_news(alerts.faults(), Channel::faults);
    return Ok{};
  }

  void collect() {
    dispatcher_.collect(term_->alerts.alarms(), Channel::dangers);
    dispatcher_.collect(term_->alerts.alarms(), Channel::alarms);
    dispatcher_.collect(term_->alerts.faults(), Channel::faults);
    dispatcher_.collect(term_->alerts.faults(), Channel::digest);
  }

  // A message that has arrived but is not marked in the log would be repeated after the restart.
  void finish() {
    while (dispatcher_.is_sending()) {
      if (!term_) return;
      collect();
      std::ignore = term_->alerts.flush();
      cluster_.pause(milliseconds(50));
    }
    if (!term_) return;
    collect();
    std::ignore = term_->alerts.flush();
  }

  // Only the active instance counts: if another one is active, that one sends the alarms.
  bool has_deliveries_in_pause() const {
    const Board::Surveyed surveyed = board_.surveyed.load();
    const auto since = worker::paused_since();
    return since && surveyed.snapshot && surveyed.term == board_.term() &&
           has_heard_agent_since(*surveyed.snapshot, since->value());
  }

  // Without a log there is no election, so every instance tells these.
  void tell_from_memory(const Status& done) {
    unstored_.update(
        {done ? "" : done.error().what, board_.full_disks.load(), paused_, paused_ && has_deliveries_in_pause()},
        alerts_now());
    board_.has_reported_full_disk = unstored_.has_open_disk();
    dispatcher_.collect(unstored_.journal(), Channel::outage);
    dispatcher_.send_news(unstored_.journal(), Channel::outage);
    unstored_.journal().tidy(audiences_, io::wall_now().value());
  }

  void report_problems() {
    std::vector<std::string> problems = dispatcher_.failures();
    board_.readiness.report("notify", problems.empty() ? "" : problems.front());
    board_.readiness.report("alarms", term_ && !paused_ ? term_->alerts.problem() : "");
    std::ranges::copy(dispatcher_.refusals(), std::back_inserter(problems));
    for (const char* subject : {"alarms", "devices", "compaction"})
      if (std::string problem = problem_of(subject); !problem.empty()) problems.push_back(std::move(problem));
    board_.problems.store(problems);
  }

  void put_coverage(Document& out, const Presences& sites) const {
    constexpr std::size_t named_max = 20;
    const auto is_covered = [&](const std::string& site) {
      const fleet::Labels& labels = labels_of(sites, site);
      return std::ranges::any_of(audiences_, [&](const Audience& one) { return one.covers(site, labels); });
    };
    std::vector<std::string> named;
    std::int64_t count = 0;
    for (const auto& entry : sites)
      if (!entry.second.agent.empty() && !is_covered(entry.first) && ++count <= std::int64_t{named_max})
        named.push_back(entry.first);
    out.put("uncovered_count", count);
    out.put_texts("uncovered", named);
    out.put("imports", true);
    out.put("pipeline_uncovered", !is_covered(""));
  }

  // A misspelt label leaves a caretaker without alarms, even though another destination covers the sites.
  void add_unmatched_labels(const Presences& sites, std::vector<std::string>& problems) const {
    for (const Destination& destination : config_.destinations) {
      const auto is_covered = [&](const auto& site) {
        return destination.audience.covers(site.first, labels_of(sites, site.first));
      };
      if (sites.empty() || std::ranges::any_of(sites, is_covered)) continue;
      std::vector<std::string> wanted;
      for (const auto& [name, values] : destination.audience.labels)
        for (const std::string& value : values) wanted.push_back(fmt::format("{}={}", name, value));
      problems.push_back(
          fmt::format("no site has the labels {}, so nothing is sent to {}", joined(wanted), destination.name()));
    }
  }

  Status write_state(const Presences& sites) {
    std::vector<std::string> problems = board_.problems.load();
    add_unmatched_labels(sites, problems);
    std::string text = document([&](Document& out) {
      out.put("v", 1);
      out.put("destinations", std::ssize(audiences_));
      out.put_texts("troubles", problems);
      put_coverage(out, sites);
      out.put("unusable_devices", term_->alerts.unusable_devices());
      out.put("refilled_ms", term_->alerts.alarms().memo(RefillWait::memo));
      out.put("paused", paused_);
      out.put_rows("rule_faults", term_->alerts.rule_faults(), [&](const RuleFault& fault) {
        out.put("kind", fault.kind);
        out.put("site", fault.site);
        out.put("note", fault.note);
      });
    });
    if (text == term_->state_text && io::boottime_now() < term_->state_due) return Ok{};
    term_->state.put(std::string(watch_state_key), text);
    term_->state_text = std::move(text);
    term_->state_due = io::boottime_now() + milliseconds(WatchState::period_ms);
    TRY(term_->state.flush());
    board_.readiness.clear("start");
    return Ok{};
  }

  // The outside service raises its alarm when the pings end, so they also end while messages cannot be sent.
  void ping_outside() {
    if (config_.ping_url.empty() || !dispatcher_.failures().empty() || io::boottime_now() < ping_due_) return;
    ping_due_ = io::boottime_now() + std::min(seconds(60), config_.alert_after);
    std::thread([url = config_.ping_url] {
      if (const Status pinged = ping(url); !pinged) LOG(warning, "ping_url: {}", pinged.error().what);
    }).detach();
  }

  const WatchConfig& config_;
  Board& board_;
  const std::vector<Audience> audiences_ = config_.audiences();
  Cluster cluster_{config_.cluster};
  Dispatcher dispatcher_{config_, board_};
  Instant compaction_due_{};
  std::optional<Term> term_;
  UnstoredFaults unstored_{to_millis(config_.alert_after)};
  std::string last_problem_;
  Instant ping_due_{}, metadata_due_{};
  bool paused_ = false, behind_ = false;
};

}  // namespace

void send_alerts(const WatchConfig& config, Board& board) { Alerting(config, board).run(); }

}  // namespace edgelog::ops::watch
