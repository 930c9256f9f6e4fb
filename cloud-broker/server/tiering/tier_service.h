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

namespace edgelog::broker {

namespace tier {
class ColdReads;
struct Metrics;
}  // namespace tier

// What an operator wants of a take-over. Only the last two change anything.
enum class TakeOver : std::uint8_t { tell_claims, preview, from_stopped, from_running };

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
  // Replication::Events::caught_up_with_bucket.
  bool is_caught_up(const PartitionId& partition, const tier::Replacement& replacement);

  // ---- For handlers.
  const Tier* history(const PartitionId& partition) const;  // null: none of its records are read from the bucket
  tier::ColdReads& cold_reads();
  // Controller::create() with the tier's rules. `on_demand`: a program needs the topic, and no person has asked for it.
  MetadataDecision create_topic(NewTopic wanted, bool on_demand, Instant now);

  // The committed TierRecords, as of the metadata below committed_end().
  const Tiers& committed() const;
  Offset committed_end() const;

  // ---- For operators. The first three are for the controller; common/wire/operator_configs.h has their answers.
  void take_over(TakeOver what, MetadataLog::Done done);
  void undelete(const std::string& id, const std::string& name, const MetadataLog::Done& done);
  void purge(const std::vector<std::string>& ids, MetadataLog::Done done);
  std::string deleted_text(std::string_view topic, WallMillis wall) const;
  // The events in the bucket that `edgelog topic expire` would erase of a partition that is led here.
  std::int64_t overdue_events(const PartitionId& partition) const;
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
