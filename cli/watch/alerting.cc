// The thread that surveys the pipeline as `edgelog status` does, keeps the ledger and sends the messages.
#include "cli/kafka/follower.h"
#include "cli/kafka/options.h"
#include "cli/kafka/survey.h"
#include "cli/model/document.h"
#include "cli/watch/board.h"
#include "cli/watch/table_writer.h"
#include "common/base/log.h"
#include "common/worker/pause.h"

namespace edgelog::cli {
namespace {

Ledger::Now ledger_now() { return {io::boottime_now().value() / 1'000'000, io::wall_now().value()}; }

// The ledger in edgelog.alerts, for one term of this instance.
struct StoredLedger {
  StoredLedger(Cluster& cluster, std::int64_t its_term, std::int64_t wait_ms)
      : term(its_term), alerts(cluster, alerts_topic), state(cluster, watch_topic), ledger(wait_ms, alerts.putter()) {}

  const std::int64_t term;
  TableWriter alerts, state;
  Ledger ledger;
  std::string state_text;
  Instant state_due{};
};

class Alerting {
 public:
  Alerting(const WatchConfig& config, Board& board) : config_(config), board_(board) {
    for (const Destination& destination : config.destinations) ids_.push_back(destination.id());
  }

  void run() {
    const Duration period = std::clamp(Duration{config_.alert_after.value() / 10}, milliseconds(200), seconds(5));
    while (!board_.stopping) {
      paused_ = worker::is_paused();
      board_.readiness.note("alerts",
                            paused_ ? std::vector{std::string(worker::pause_reason)} : std::vector<std::string>{});
      const Status done = take_turn();
      note_outcome(done);
      if (!paused_) tell_of_the_log(done);
      // An election that is about to end should not have to wait for a whole period.
      const Instant due = io::boottime_now() + (done ? period : std::min(period, seconds(1)));
      for (const std::int64_t term = turn_term_; io::boottime_now() < due && board_.term() == term && !board_.stopping;)
        board_.rest(cluster_, milliseconds(100));
    }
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
    turn_term_ = board_.term();
    if (stored_ && stored_->term != turn_term_) stored_.reset();
    if (turn_term_ == 0) {
      failures_.clear();
      board_.readiness.clear("notify");
      const std::string problem = problem_of("election");
      return problem.empty() || problem == not_elected_yet ? Status(Ok{}) : Error{Code::timeout, problem};
    }
    auto snapshot = survey_.take();
    if (!snapshot) {
      if (stored_) stored_->ledger.update({{}, [](const Finding&) { return true; }}, ledger_now());
      return snapshot.error();
    }
    if (snapshot->unreadable.empty())
      board_.sites.store({io::boottime_now(), std::make_shared<Presences>(presence_of(snapshot->agents))});
    Status kept = update_ledger(*snapshot);
    if (!kept) stored_.reset();
    return kept;
  }

  Status open_ledger() {
    for (const char* topic : {alerts_topic, watch_topic}) TRY(ensure_table(cluster_, topic));
    stored_.emplace(cluster_, turn_term_, to_millis(config_.alert_after));
    return Follower(cluster_, alerts_topic).read_on([this](const EventView& record) {
      stored_->ledger.load(record);
      return !board_.stopping;
    });
  }

  Status update_ledger(Snapshot& snapshot) {
    if (!stored_) TRY(open_ledger());
    snapshot.watch = {snapshot.at_ms, std::ssize(ids_), own_problems()};
    if (!paused_) {
      ask_workers(workers_in_use(config_.workers), snapshot);
      stored_->ledger.update(observe(snapshot), ledger_now());
      TRY(stored_->alerts.flush());
      for (const Destination& destination : config_.destinations) TRY(serve(destination));
      stored_->ledger.forget_resolved(ids_, snapshot.at_ms);
      TRY(stored_->alerts.flush());
      ping_outside();
    }
    return write_state();
  }

  Status serve(const Destination& destination) {
    constexpr std::int64_t day_ms = 86'400'000;
    Ledger& ledger = stored_->ledger;
    const std::string digest_id = destination.id() + "/digest";
    const std::int64_t now_ms = io::wall_now().value();
    if (board_.term() != stored_->term) return Ok{};
    const bool told = tell_news(ledger, destination);
    TRY(stored_->alerts.flush());
    const Digest digest = board_.digest.load();
    const bool due = digest.silent + digest.low_batteries > 0 && std::abs(now_ms - ledger.sent(digest_id)) >= day_ms;
    if (told && due && send(destination, digest_message(digest, config_.name, now_ms)))
      ledger.mark_sent(digest_id, now_ms);
    // Nothing waits for it any more, so its last failure would never be cleared.
    if (told && !due && outage_.news_for(destination.id()).id == 0) failures_.erase(destination.id());
    report_failures();
    return stored_->alerts.flush();
  }

  // Returns whether the destination is up to date.
  bool tell_news(Ledger& ledger, const Destination& destination) {
    News news = ledger.news_for(destination.id());
    const std::int64_t id = news.id;
    if (id == 0) return true;
    if (!send(destination, alert_message(std::move(news), config_.name))) return false;
    ledger.mark_sent(destination.id(), id);
    return true;
  }

  bool send(const Destination& destination, const Message& message) {
    const auto failed = failures_.find(destination.id());
    if (board_.stopping || (failed != failures_.end() && io::boottime_now() < failed->second.retry)) return false;
    const auto sent = deliver(destination, message);
    if (sent) {
      LOG(info, "sent to {}: {}", destination.name(), message.title);
      board_.messages.add();
      failures_.erase(destination.id());
      refusals_[destination.id()] = sent->problem;
      if (!sent->problem.empty()) LOG(warning, "{}", sent->problem);
    } else {
      const Duration pause = std::clamp(Duration{config_.alert_after.value() / 5}, seconds(1), seconds(60));
      LOG(warning, "{}; retrying in {} s", sent.error().what, to_millis(pause) / 1000);
      failures_[destination.id()] = {sent.error().what, io::boottime_now() + pause};
    }
    report_failures();
    return static_cast<bool>(sent);
  }

  void report_failures() { board_.readiness.report("notify", failures_.empty() ? "" : failures_.begin()->second.why); }

  // Without a log there is no election, so every instance tells this from its memory.
  void tell_of_the_log(const Status& done) {
    Observation seen;
    if (!done) seen.findings.push_back({"log_down", "", done.error().what});
    outage_.update(seen, ledger_now());
    for (const Destination& destination : config_.destinations) tell_news(outage_, destination);
    outage_.forget_resolved(ids_, io::wall_now().value());
  }

  std::vector<std::string> own_problems() const {
    std::vector<std::string> problems;
    for (const auto& [id, failure] : failures_) problems.push_back(failure.why);
    for (const auto& [id, refusal] : refusals_)
      if (!refusal.empty()) problems.push_back(refusal);
    if (const std::string problem = problem_of("devices"); !problem.empty()) problems.push_back(problem);
    return problems;
  }

  Status write_state() {
    std::string text = document([&](Document& out) {
      out.put("v", 1);
      out.put("destinations", std::ssize(ids_));
      out.put_texts("troubles", own_problems());
    });
    if (text == stored_->state_text && io::boottime_now() < stored_->state_due) return Ok{};
    stored_->state.put(std::string(watch_state_key), text);
    stored_->state_text = std::move(text);
    stored_->state_due = io::boottime_now() + milliseconds(WatchState::period_ms);
    return stored_->state.flush();
  }

  // The outside service raises its alarm when the pings end, so they also end while messages cannot be sent.
  void ping_outside() {
    if (config_.ping_url.empty() || !failures_.empty() || io::boottime_now() < ping_due_) return;
    ping_due_ = io::boottime_now() + std::min(seconds(60), config_.alert_after);
    if (const Status pinged = ping(config_.ping_url); !pinged) LOG(warning, "ping_url: {}", pinged.error().what);
  }

  struct Failure {
    std::string why;
    Instant retry;
  };

  const WatchConfig& config_;
  Board& board_;
  std::vector<std::string> ids_;  // of the destinations
  Cluster cluster_{config_.cluster};
  Survey survey_{cluster_, {true, true, true}, [this](const std::string&, std::int64_t) { return !board_.stopping; }};
  std::optional<StoredLedger> stored_;
  Ledger outage_{to_millis(config_.alert_after), [](const std::string&, const std::optional<std::string>&) {}};
  std::map<std::string, Failure> failures_;      // by the destination's id
  std::map<std::string, std::string> refusals_;  // of recipients of each one's last mail
  std::string last_problem_;
  std::int64_t turn_term_ = 0;
  Instant ping_due_{};
  bool paused_ = false;
};

}  // namespace

void send_alerts(const WatchConfig& config, Board& board) { Alerting(config, board).run(); }

}  // namespace edgelog::cli
