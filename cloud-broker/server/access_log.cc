#include "cloud-broker/server/access_log.h"

#include <algorithm>

#include "cloud-broker/server/audit_trail.h"
#include "common/wire/features.h"

namespace edgelog::broker {

using wire::ErrorCode;

Status AccessLog::enable_quotas(WallMillis wall) { return gate_.enable(wire::quotas_feature, wall); }

void AccessLog::write(const Context& context, const std::vector<access::Record>& records,
                      std::function<void(ErrorCode)> done) {
  if (records.empty()) return done(ErrorCode::none);
  Partition& metadata = world_.metadata.partition();
  const bool allowed = enabled() || std::holds_alternative<access::QuotaRecord>(records.front()) ||
                       std::holds_alternative<access::ErasureRecord>(records.front());
  if (!allowed || world_.cluster.leading(metadata.id()) != Leading::yes) return done(ErrorCode::not_controller);
  std::vector<LogRecord> batch;
  for (const access::Record& record : records) {
    access::EncodedRecord encoded = access::encode(record);
    batch.push_back({std::move(encoded.key), std::move(encoded.value)});
  }
  const AppendResult result = log_.append(metadata, batch, context.at.wall);
  if (result.error != 0) return done(static_cast<ErrorCode>(result.error));
  // Now, because it may take effect even if this broker never learns that it was committed.
  for (const access::Record& record : records) world_.audit.changed(context.at.now, *context.caller, record);
  world_.trail->note_changes(context, records);
  uncommitted_ += records.size();
  world_.waits.when(metadata, result.commit_at,
                    [this, count = records.size(), done = std::move(done)](CommitResult outcome) {
                      uncommitted_ -= count;
                      done(outcome == CommitResult::committed ? ErrorCode::none : ErrorCode::not_controller);
                    });
}

void AccessLog::advance() {
  Partition& metadata = world_.metadata.partition();
  if (applied_ >= metadata.committed() || failure_) return;
  bool users = false, acls = false, quotas = false;
  const auto take = [&](const ReplayedRecord& stored) -> Status {
    if (!access::is_record(stored.key)) return Ok{};
    const auto record = access::decode(stored.key, stored.value);
    if (!record) return Error{Code::unsupported, "cluster metadata: a user, ACL or quota of an unknown version"};
    users = users || std::holds_alternative<access::CredentialRecord>(*record);
    acls = acls || std::holds_alternative<access::AclRecord>(*record);
    quotas = quotas || std::holds_alternative<access::QuotaRecord>(*record);
    rights_.apply(*record);
    return Ok{};
  };
  for (applied_ = std::max(applied_, metadata.log_start()); applied_ < metadata.committed();) {
    const auto next = log_.replay_some(metadata, applied_, metadata.committed(), take);
    if (!next) {
      // A cluster copies a damaged log again.
      if (next.error().code == Code::unsupported || cluster_ == nullptr) failure_ = next.error();
      break;
    }
    applied_ = *next;
  }
  if (users) events_.users_changed();
  if (acls) events_.acls_changed();
  if (quotas) events_.quotas_changed();
}

bool AccessLog::enabled() const { return world_.controller.features().contains(wire::security_feature); }

void AccessLog::end_of_turn(At at) {
  advance();
  if (open_) return;
  if (!enabled()) enable_if_wanted(at);
  const bool knows_all = cluster_ == nullptr || cluster_->has_all_metadata();
  open_ = enabled() && knows_all && applied_ >= world_.metadata.partition().committed();
}

// The controller need not have `listeners` itself: a cluster gets them one broker at a time.
void AccessLog::enable_if_wanted(At at) {
  if (at.now < enable_at_ || world_.cluster.leading(world_.metadata.partition().id()) != Leading::yes) return;
  enable_at_ = at.now + milliseconds(100);
  if (std::ranges::all_of(world_.cluster.members(), [](const Member& each) { return each.listeners.empty(); })) return;
  const Status done = gate_.enable(wire::security_feature, at.wall);
  refusal_ = done ? "" : done.error().what;
}

std::string AccessLog::obstacle() const {
  if (enabled()) return "this broker has yet to get the current users and ACLs from the controller";
  for (const NodeId node : world_.controller.brokers())
    if (const Status fit = gate_.check(node, wire::security_feature); !fit) return fit.error().what;
  return refusal_.empty() ? "the controller has yet to enable the feature `security`" : refusal_;
}

}  // namespace edgelog::broker
