#pragma once
// Tiered storage on one shard. It follows the committed TierRecords, lets leaders upload and every replica trim, serves
// cold reads, and on the controller commits uploads and sweeps the bucket. cloud-broker/tier/README.md has the rules.
// Shard thread only.
#include <memory>
#include <string>
#include <vector>

#include "cloud-broker/server/replication.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/garbage.h"

namespace edgelog::broker {

namespace tier {
class ColdReads;
struct Metrics;
}  // namespace tier

class TierService {
 public:
  // `bucket` is null where none is configured, and `cluster` on a single broker. All outlive the service.
  TierService(World& world, InternalLog& log, Replication* cluster, tier::Bucket* bucket, std::uint64_t seed,
              std::function<void()> turn_soon);
  ~TierService();

  void end_of_turn(At at);
  Instant deadline() const;
  void stop();  // nothing is appended or called back from now on
  // On the controller: a leader asks to commit a manifest.
  void uploaded(const PartitionId& partition, const Tier& next);
  // On the controller: Replication::report_continuity().
  void continuity_confirmed(const std::string& generation);

  // ---- For handlers.
  const Tier* history(const PartitionId& partition) const;  // null: none of its records are read from the bucket
  tier::ColdReads& cold_reads();

  // ---- For backups.
  // The configured bucket, or null. Its calls are counted, their failures reported, and a turn follows each.
  tier::Bucket* bucket();
  // The committed TierRecords, as of the metadata below committed_end().
  const Tiers& committed() const;
  Offset committed_end() const;
  // New folders go into this generation, which is one part of a key.
  void set_generation(std::string generation);
  // On the controller: a backup with this state is whole in the bucket. Nothing is deleted but by such a state.
  void backed_up(tier::Baseline baseline);
  // Unless `why` is empty, this broker neither uploads, nor trims, nor deletes, and tells operators why.
  void halt(std::string why);

  // ---- For operators.
  // On the controller: this cluster was restored, and is no rehearsal.
  void take_over(MetadataLog::Done done);
  const std::vector<std::string>& notes() const;
  // Not empty: records have waited for more than two upload intervals, so this broker is not ready.
  const std::string& overdue() const;
  std::string state_text() const;    // common/wire/operator_configs.h, tier_state
  std::string problem_text() const;  // and tier_trouble_state
  const tier::Metrics& metrics() const;

 private:
  bool in_use() const;

  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::broker
