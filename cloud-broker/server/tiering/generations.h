#pragma once
// Follows the committed metadata, and keeps the record of the generation to which the cluster writes
// (docs/internals/decisions/bucket.md). The controller begins a new one when the cluster has gone back, or has met a
// copy of itself. Shard thread only.
#include <string>

#include "cloud-broker/server/replication.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/tier/snapshot.h"

namespace edgelog::broker {

class Generations {
 public:
  // `cluster` is null on a single broker.
  Generations(World& world, InternalLog& log, Replication* cluster, std::uint64_t seed)
      : world_(world), log_(log), cluster_(cluster), prng_(seed) {}

  // `is_current`: this broker has all committed metadata.
  void end_of_turn(At at, bool is_current);

  const tier::Snapshot& committed() const { return committed_; }
  Offset committed_end() const { return applied_; }
  const tier::Generation& current() const { return committed_.generation; }
  // Why this broker must neither upload, nor trim, nor delete. Empty: it may.
  std::string obstacle(const std::string& bucket_name) const;

  // Whether this broker is the controller, and its generation is committed and fit for use.
  bool in_charge() const;
  // Changes whenever this broker gains or loses that role, and with the generation's record.
  std::uint64_t term() const { return term_; }
  Instant deadline() const { return is_controller_ && applied_ >= appended_ && needs_renewal() ? retry_at_ : never; }

  // ---- On the controller. Each returns false if nothing was appended.
  bool append(tier::Generation next);
  bool fork();
  bool note_inherited(const std::string& earlier);
  Offset appended() const { return appended_; }  // the end of the last record of append()

 private:
  void follow();
  void confirm_continuity(bool is_current);
  bool has_gone_back() const;
  bool needs_renewal() const;
  bool begin(std::string_view ending);

  World& world_;
  InternalLog& log_;
  Replication* const cluster_;
  Prng prng_;
  At at_{};

  tier::Snapshot committed_;
  Offset applied_{0};
  bool unreadable_ = false;  // A newer version wrote a record.

  bool is_controller_ = false;
  LeaderEpoch controller_epoch_{-1};
  std::uint64_t term_ = 0;
  Offset appended_{0};
  Instant retry_at_{};

  // The latest generation that this process has seen in use, by a cluster that owned all its history.
  tier::Generation continuous_;
  Instant report_at_{};
};

}  // namespace edgelog::broker
