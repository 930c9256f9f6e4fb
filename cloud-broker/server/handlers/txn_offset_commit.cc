// TxnOffsetCommit (28), versions 0-3. Stores offsets that take effect when the transaction commits. Member and
// generation are checked if the request names them (KIP-447).
// Refuses all: 53, 30, 14, 15, 16, 47, 48, 49, 22, 25, 82, 28; per partition: 29, 3, 12.
#include "common/wire/txn_offset_commit.h"

#include "cloud-broker/server/client_limits.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

// Fills `response` with every partition, and returns those that may be committed, in the same order.
group::CommitRequest transactional_commit(const World& world, const Context& context,
                                          const wire::TxnOffsetCommitRequest& request,
                                          wire::TxnOffsetCommitResponse& response) {
  group::CommitRequest commit{request.group_id,
                              who(request.member_id, request.group_instance_id, request.generation_id),
                              {},
                              request.producer_id,
                              request.producer_epoch};
  for (const auto& topic : request.topics) {
    auto& out = response.topics.emplace_back();
    out.name = topic.name;
    for (const auto& each : topic.partitions) {
      const ErrorCode error = check_exists(world, topic.name, each.partition_index);
      out.partitions.push_back({each.partition_index, error});
      if (error != ErrorCode::none) continue;
      const group::CommittedOffset offset{each.committed_offset,
                                          each.committed_leader_epoch,
                                          each.committed_metadata.value_or(""),
                                          context.at.wall,
                                          std::nullopt,
                                          world.controller.find(topic.name)->id};
      commit.partitions.push_back({topic.name, each.partition_index, offset});
    }
  }
  return commit;
}

// Nothing: the request is held for verification.
std::optional<ErrorCode> admit_transactional_commit(World& world, const Context& context,
                                                    const wire::TxnOffsetCommitRequest& request) {
  if (const ErrorCode error = world.limits->refuse_group(context, request.group_id); error != ErrorCode::none)
    return error;
  const TransactionVerifier::Write write{world.groups.partition_of(request.group_id),
                                         {request.producer_id, request.producer_epoch}};
  const auto verdicts = world.transactions->verifier().verify(context, request.transactional_id, {write});
  return verdicts ? std::optional(verdicts->at(write)) : std::nullopt;
}

}  // namespace

void handle_txn_offset_commit(World& world, const Context& context, const wire::TxnOffsetCommitRequest& request) {
  const std::optional<ErrorCode> refusal = admit_transactional_commit(world, context, request);
  if (!refusal) return;
  wire::TxnOffsetCommitResponse response;
  const group::CommitRequest commit = transactional_commit(world, context, request, response);
  auto answer = [&world, kept = without_frame(context), response = std::move(response)](
                    ErrorCode failed, const std::vector<ErrorCode>& errors) mutable {
    auto next = errors.begin();
    // A broker that is not the coordinator may have just started, and not know the topic yet.
    const bool refuses_all = wire::may_pass(failed);
    for (auto& topic : response.topics)
      for (auto& each : topic.partitions)
        if (refuses_all || each.error_code == ErrorCode::none)
          each.error_code = failed != ErrorCode::none ? failed : *next++;
    world.metrics.offset_commits.add(errors.size());
    world.replies.send(kept, response);
  };
  if (*refusal != ErrorCode::none) return answer(*refusal, {});
  const auto step = [&](group::Coordinator& coordinator, group::Effects& effects) {
    return coordinator.commit(context.at, commit, effects);
  };
  world.groups.write<std::vector<ErrorCode>>(context.at, request.group_id, step, std::move(answer));
}

}  // namespace edgelog::broker
