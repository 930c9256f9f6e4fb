#pragma once
// The members of a group of the consumer protocol (KIP-848), with the rules that need no timer. Only replay() changes
// what the log holds. Shard thread only.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cloud-broker/group/consumer_types.h"
#include "cloud-broker/group/timers.h"

namespace edgelog::broker::group {

struct Consumer {
  Subscription subscription;
  Partitions target;
  Ownership ownership;
};

// What a coordinator knows of a member besides the log.
struct ConsumerSession {
  Instant expires_at = never;
  Instant respond_by = never;         // for giving up partitions, and for the join or the sync that a guest owes
  std::optional<Reader> reader = {};  // unknown after a failover, until its next heartbeat
};

// What the limits of memory count for one subscription, and for each partition of a group.
std::size_t subscription_bytes(const std::string& member_id, const Subscription& subscription);
inline constexpr std::size_t assigned_partition_bytes = 128;

// For a member from before a restore: it has to join again, and nobody else gets its partitions before it has or its
// session ends. The log itself never holds a member in the joining epoch.
Ownership fenced(Ownership ownership);

// The assignor that most of these name, and of equals the first by name.
std::string_view choose_assignor(const std::vector<const Subscription*>& subscriptions);

struct ConsumerGroup {
  using Members = std::map<std::string, Consumer>;

  std::int32_t epoch = 0, target_epoch = 0;
  Members members;
  // How many members have it assigned or revoking. G11: one, but a compacted log can pass through more.
  std::map<TopicPartition, int> owners;

  std::map<std::string, ConsumerSession> sessions;
  std::optional<std::uint64_t> settled_for;         // the directory's version at which no target had to change
  std::optional<std::set<std::string>> subscribed;  // names, with those that patterns match; none: not known yet
  Timers::Handle timer;
  Instant timer_at = never;

  // Compaction leaves the records of a member in any order.
  void replay(const ConsumerRecord<GroupEpoch>& record);
  void replay(const ConsumerRecord<TargetEpoch>& record);
  void replay(const ConsumerRecord<Subscription>& record);
  void replay(const ConsumerRecord<Target>& record);
  void replay(const ConsumerRecord<Ownership>& record);

  const Members::value_type* find(const std::string& member_id) const;
  const Members::value_type* find_instance(const std::string& instance_id) const;
  const char* state_name() const;
  std::string_view assignor() const;
  std::size_t held_bytes() const;

  // The next step from `now` towards `target`, for a member that has just sent `request`. Nothing: it stays as it is.
  std::optional<Ownership> reconcile(const Ownership& now, const Partitions& target, std::int32_t epoch_of_target,
                                     const ConsumerRequest& request) const;
  // Whether this is a guest, and not one whose instance id another member has taken.
  ErrorCode check_classic_member(const Who& who) const;
  // The first of `protocols` that all guests other than `except` support. Null: there is none.
  const Protocol* common_protocol(const std::vector<Protocol>& protocols, const Members::value_type* except) const;
  // Whether the member may commit these offsets, whose topic ids are filled in.
  ErrorCode check_commit(const CommitRequest& request) const;

 private:
  void count_owner(const Ownership& ownership, int change);
};

}  // namespace edgelog::broker::group
