#pragma once
// The driver of cloud-broker/access: applies the users, ACLs and quotas that are committed in `__cluster_metadata`,
// appends changes on the controller, and decides when this broker may serve its `listeners`. Shard thread only.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/access/rights.h"
#include "cloud-broker/server/feature_gate.h"

namespace edgelog::broker {

class AccessLog {
 public:
  struct Events {
    std::function<void()> users_changed, acls_changed, quotas_changed;
  };
  // `cluster` is null on a single broker.
  AccessLog(World& world, InternalLog& log, const Replication* cluster, Events events)
      : world_(world), log_(log), cluster_(cluster), gate_(world, cluster), events_(std::move(events)) {}

  const access::Rights& rights() const { return rights_; }
  std::size_t uncommitted() const { return uncommitted_; }
  // On the controller, before it writes a quota. The error is for operators.
  Status enable_quotas(WallMillis wall);
  // On the controller. `done` is called once the records are committed and applied, or may never be.
  void write(const Context& context, const std::vector<access::Record>& records,
             std::function<void(wire::ErrorCode)> done);

  // Applies what was committed since the last call.
  void advance();
  void end_of_turn(At at);
  // The store is about to close: nothing is appended from now on.
  void stop() { enable_at_ = never; }
  // A3. Once true, it stays so.
  bool open() const { return open_; }
  // While it is not open: why, for operators.
  std::string obstacle() const;
  // Set once the rights cannot be known. The broker must stop.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  bool enabled() const;
  void enable_if_wanted(At at);

  World& world_;
  InternalLog& log_;
  const Replication* const cluster_;
  FeatureGate gate_;
  const Events events_;
  access::Rights rights_;
  Offset applied_{0};
  std::size_t uncommitted_ = 0;  // records
  Instant enable_at_{};
  std::string refusal_;  // of the last attempt to enable the feature
  bool open_ = false;
  std::optional<Error> failure_;
};

}  // namespace edgelog::broker
