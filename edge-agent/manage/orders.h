#pragma once
// Takes an order from its arrival to its end. Loop thread.
//
//   signed? ours? new? -> plan and replay -> trial -> backlog fits the new limits -> applied
//        |                     |               |
//     ignored               refused         reverted
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/enrol/pki.h"
#include "edge-agent/adapters/site_inputs.h"
#include "edge-agent/manage/order_book.h"
#include "edge-agent/manage/plan.h"
#include "edge-agent/manage/reporter.h"
#include "edge-agent/manage/stored_topics.h"

namespace edgelog::agent {

class Orders {
 public:
  // Reads what earlier runs left. `own` is the site's file, and outlives this object.
  Orders(const AgentConfig& own, enrol::Key authority);
  // After start(). An order that was ignored gets another chance.
  void trust(enrol::Key authority);
  // At first: that of the last good order, or of the site's file.
  const Plan& running() const { return running_; }

  struct Ports {
    SiteInputs& inputs;
    Driver& driver;
    Reporter& reporter;
  };
  // The inputs are open, and not started yet. Takes up a trial that was interrupted.
  void start(Ports ports);
  void receive(std::string_view signed_text);
  // About once a second, with the reasons of /readyz.
  void tend(const std::vector<fleet::Remark>& problems, bool connected);

  struct Checked {
    Plan plan;
    MessagesByInput replayed = {};  // the kept messages of which it makes events
    std::string loss = {};          // what the site would no longer store; empty: nothing
  };
  // All that can be known without a trial. Unless `allow_loss` is set, a bundle with a loss is refused.
  Result<Checked> check(const fleet::Bundle& bundle, bool allow_loss);

  const std::string& problem() const { return problem_; }  // why the last good order does not run
  const std::string& ignored() const { return ignored_; }  // why the last thing that came was no order
  // The bundle that runs; null: the site's own file.
  const fleet::Order* good() const { return book_.good() && problem_.empty() ? &book_.good()->order : nullptr; }
  // Whether that was signed by 0.9 or older, which meant other mappings by some names.
  bool runs_old_order() const;

 private:
  struct Trial {
    Checked checked;
    Duration left;
    Instant tended;
    std::map<std::string, Instant> new_problems = {};  // since when
    std::set<std::string> old_problems = {};
    std::string waits = {};
  };

  Result<fleet::Order> open_order(std::string_view signed_text) const;
  void begin();
  void remember_topics();
  std::string dropped_topics(const Plan& next);
  std::string new_problem(const std::vector<fleet::Remark>& problems, bool connected, Instant now);
  std::string backlog_in_the_way() const;
  void finish(const TrialResult& result);
  void revert(const std::string& reason);
  void report();

  const AgentConfig& own_;
  enrol::Key authority_;
  OrderBook book_;
  Plan running_;
  StoredTopics stored_;
  bool topics_unsaved_ = false;
  Instant topics_save_due_{};
  std::optional<Ports> ports_;
  std::optional<Trial> trial_;
  std::set<std::string> problems_;  // subjects, at the last tend()
  std::string received_, problem_, ignored_;
};

}  // namespace edgelog::agent
