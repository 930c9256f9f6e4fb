#pragma once
// Obeys `edgelog recompute`; ops/kafka/recomputations.h has the protocol. A preview is the same correction as the real
// one, on an engine of its own whose outbox is never published. It runs in small steps, so that live windows go on. One
// thread.
#include <memory>

#include "streams/kafka/corrector.h"

namespace edgelog::streams {

class Recomputer {
 public:
  struct Parts {
    const Assignment& task;
    Select& select;
    Engine& engine;
    TableVersions& versions;
    PastChanges& changes;
    Retention& retention;
    Lake& lake;
    Publisher& publisher;
  };

  explicit Recomputer(Parts parts);
  ~Recomputer();

  // Call it before PastChanges::take_entries(). True if it has accepted a request: the caller then has to commit at
  // once, and start the task again.
  Result<bool> follow();
  bool is_previewing() const { return preview_ != nullptr; }
  Status step();
  // Whether it has sent an answer since the last call, which waits for a commit.
  bool take_answered() { return std::exchange(has_answered_, false); }

 private:
  struct Plan {
    Range windows;  // also the open ones
    TableVersions::Backdating backdating = {};
    std::string seal = {};
  };
  class Preview;

  // An error is the reason for a refusal.
  Result<Plan> plan_for(const ops::RecomputeRequest& request) const;
  Status add_backdated(const std::string& table, Plan& plan) const;
  Status check_windows(const Plan& plan) const;
  Result<PastChanges::Earlier> windows_before(Millis window) const;
  Status answer(const ops::RecomputeAnswer& answer);

  const Parts parts_;
  const Query& query_;
  std::int64_t entry_ = no_entry;  // of the last request that it has looked at
  std::unique_ptr<Preview> preview_;
  bool has_answered_ = false;
};

}  // namespace edgelog::streams
