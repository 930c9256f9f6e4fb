#pragma once
// Carries this broker's entries to the leader of edgelog.audit. Each waits in the spool until it is committed, so it
// arrives at least once, also if a broker is killed. Nothing else ever waits for it. Shard thread only.
#include <deque>
#include <string>

#include "cloud-broker/server/audit_spool.h"
#include "cloud-broker/server/world.h"
#include "common/audit/entry.h"

namespace edgelog::broker {

class AuditOutbox {
 public:
  // `cluster` is null on a single broker, and `spool` may be null.
  AuditOutbox(World& world, Replication* cluster, AuditSpool* spool, At at);

  // Gives the entry its source and time, and an id if it has none. Returns its record.
  std::string add(audit::Entry entry, At at);
  void end_of_turn(At at);
  Instant deadline() const { return waiting_.empty() || sending_ > 0 || stopped_ ? never : send_at_; }
  // Nothing is sent from now on. What is added stays in the spool for the next start.
  void stop() { stopped_ = true; }
  // Returns a sentence if entries have waited for long, and otherwise nothing.
  std::string problem(Instant now) const;

 private:
  Buffer next_batch(WallMillis wall);
  void append_here(Partition& partition, WallMillis wall);
  void send_to(NodeId leader, WallMillis wall);
  void finish(wire::ErrorCode error);

  World& world_;
  Replication* const cluster_;
  AuditSpool* const spool_;
  const Caller self_;
  const std::string id_prefix_;
  std::deque<std::string> waiting_;
  std::size_t sending_ = 0;  // So many of the first are on their way.
  std::size_t waiting_bytes_ = 0, spooled_bytes_ = 0;
  std::int64_t made_ = 0, lost_ = 0;
  Instant now_, send_at_{}, waiting_since_;
  wire::ErrorCode last_error_ = wire::ErrorCode::none;
  bool stopped_ = false;
};

// Returns the batch as edgelog.audit stores it: the same values from the same producer, with this broker's time, and
// with headers that name the writer. Code::invalid says why the trail does not take it.
Result<Buffer> stamp_audit_batch(World& world, Bytes batch, const Caller& writer, WallMillis wall);

}  // namespace edgelog::broker
