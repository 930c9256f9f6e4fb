#include "cloud-broker/server/backup_service.h"

#include <algorithm>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

constexpr Duration transaction_hold_max = seconds(5), compaction_hold_max = seconds(120);
constexpr std::size_t backup_read_bytes = 1 << 20, backups_max = 64;

}  // namespace

bool BackupService::holds_transactions(Instant now) const {
  return std::ranges::any_of(backups_, [now](const auto& each) { return now < each.second.transactions; });
}

void BackupService::serve(const Context& context, Bytes body) {
  wire::BackupRequest request;
  if (!wire::decode(body, context.version, request)) return world_.replies.close(context);
  wire::BackupResponse response;
  if (!context.caller->superuser) {
    response.error_code = ErrorCode::cluster_authorization_failed;
    return world_.replies.send(context, response);
  }
  const auto known = backups_.find(request.backup);
  response.held = known != backups_.end() && context.at.now < known->second.transactions;
  keep_leases(context.at.now, request);
  if (request.step == wire::BackupRequest::Step::read) return read(context, request, false);
  if (request.step == wire::BackupRequest::Step::ends) list_ends(response);
  world_.replies.send(context, response);
}

void BackupService::keep_leases(Instant now, const wire::BackupRequest& request) {
  using Step = wire::BackupRequest::Step;
  std::erase_if(backups_, [now](const auto& each) { return each.second.compaction <= now; });
  if (request.step == Step::finish) {
    backups_.erase(request.backup);
  } else if (backups_.size() < backups_max || backups_.contains(request.backup)) {
    Leases& leases = backups_[request.backup];
    leases.compaction = now + compaction_hold_max;
    if (request.step == Step::hold) leases.transactions = now + transaction_hold_max;
    if (request.step == Step::release) leases.transactions = {};
  }
  Instant until{};
  for (const auto& [number, leases] : backups_) until = std::max(until, leases.compaction);
  world_.store.pause_compaction(until);
}

void BackupService::list_ends(wire::BackupResponse& response) const {
  if (const ClockJumps* const jumps = world_.settings.groups.clock_jumps)
    for (const ClockJump& span : jumps->skipped) response.skipped.push_back({span.from, span.to});
  for (const Partition* const partition : world_.store.all()) {
    if (world_.cluster.leading(partition->id()) != Leading::yes || !partition->damage().empty()) continue;
    response.partitions.push_back({partition->id().topic, partition->id().index, partition->leader_epoch(),
                                   partition->log_start(), partition->committed(), partition->end(),
                                   static_cast<std::int64_t>(partition->size_bytes())});
  }
}

void BackupService::read(const Context& context, const wire::BackupRequest& request, bool loaded) {
  wire::BackupResponse response;
  const auto refuse = [&](ErrorCode code, std::string why) {
    response.error_code = code;
    response.message = std::move(why);
    world_.replies.send(context, response);
  };
  const PartitionId id{request.topic, request.partition};
  Partition* const partition = world_.store.find(id);
  if (partition == nullptr || world_.cluster.leading(id) != Leading::yes || partition->committed() < request.to)
    return refuse(ErrorCode::not_leader_or_follower, {});
  // Values from before the cut may have given way to later ones, which the backup does not get.
  if (partition->settings().cleanup_compact && partition->log().compacting_through() > request.to)
    return refuse(ErrorCode::offset_out_of_range, "a broker has compacted it during the backup; run the backup again");
  response.start = partition->log_start();
  response.segment = partition->local_start();  // What lies before it stays in the bucket.
  const Offset from = std::max(request.from, response.segment);
  if (from >= request.to) return world_.replies.send(context, response);

  Context kept = context;
  kept.frame = {};
  if (!loaded && partition->load(from, backup_read_bytes, [this, kept, request] { read(kept, request, true); })) return;
  for (const Segment& segment : partition->log().segments()) {
    if (segment.info.end <= from || segment.info.base >= request.to) continue;
    const ReadResult found = partition->read(std::max(from, segment.info.base), backup_read_bytes, true,
                                             std::min(segment.info.end, request.to));
    if (found.error != 0) return refuse(static_cast<ErrorCode>(found.error), partition->damage());
    if (found.batches.empty()) continue;  // compaction has emptied the rest of this segment
    response.segment = segment.info.base;
    response.append_ms = segment.info.last_append_ms;
    response.batches = found.batches;
    return world_.replies.send(context, response);
  }
  world_.replies.send(context, response);
}

}  // namespace edgelog::broker
