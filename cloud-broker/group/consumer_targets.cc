#include "cloud-broker/group/consumer_targets.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cloud-broker/group/assignors.h"

namespace edgelog::broker::group {

namespace {

struct Subscriber {
  const std::string* id;
  const Subscription* subscription;
  const Reader* reader;  // null: unknown
  const Partitions* previous;
};

// Static members are ordered by their instance ids, so that a restart does not move their ranges.
std::vector<Subscriber> subscribers_of(const ConsumerGroup& group, const Applicant& applicant,
                                       const Partitions& nothing) {
  std::vector<Subscriber> all{{&applicant.id, &applicant.subscription, &applicant.reader,
                               applicant.before != nullptr ? &applicant.before->second.target : &nothing}};
  for (const auto& each : group.members) {
    if (&each == applicant.before) continue;
    const std::optional<Reader>& reader = group.sessions.at(each.first).reader;
    all.push_back({&each.first, &each.second.subscription, reader ? &*reader : nullptr, &each.second.target});
  }
  std::ranges::sort(all, {}, [](const Subscriber& each) {
    const auto& instance = each.subscription->instance_id;
    return std::tie(instance ? *instance : *each.id, *each.id);
  });
  return all;
}

// Turns subscriptions into topics, once for all members that have the same.
class Resolver {
 public:
  explicit Resolver(TopicDirectory& directory) : directory_(directory) {}

  void add(const Subscriber& member) {
    const Subscription& subscription = *member.subscription;
    const bool has_pattern = !subscription.pattern.empty();
    if (has_pattern && member.reader == nullptr) return add_unresolved(member);
    const TopicDirectory::Names matches =
        has_pattern ? directory_.match(subscription.pattern, *member.reader) : nullptr;
    const auto [known, added] = places_.try_emplace({subscription.topics, matches}, input.subscriptions.size());
    input.members.push_back({known->second, member.previous});
    if (!added) return;
    input.subscriptions.emplace_back();
    add_names(subscription.topics);
    if (matches) add_names(*matches);
  }

  AssignorInput input;
  std::optional<std::set<std::string>> names{std::in_place};

 private:
  // After a failover the member's rights are unknown until its next heartbeat. Meanwhile it keeps its topics.
  void add_unresolved(const Subscriber& member) {
    names.reset();
    input.members.push_back({input.subscriptions.size(), member.previous});
    input.subscriptions.emplace_back();
    add_names(member.subscription->topics);
    for (const TopicPartition& partition : *member.previous)
      if (const auto topic = directory_.find(partition.topic))
        input.subscriptions.back().emplace(topic->id, topic->partitions);
  }

  void add_names(const std::vector<std::string>& topics) {
    if (names) names->insert(topics.begin(), topics.end());
    for (const std::string& name : topics)
      if (const auto topic = directory_.find(name)) input.subscriptions.back().emplace(topic->id, topic->partitions);
  }

  TopicDirectory& directory_;
  std::map<std::pair<const std::vector<std::string>&, TopicDirectory::Names>, std::size_t> places_;
};

}  // namespace

Targets compute_targets(const ConsumerGroup& group, const Applicant& applicant, TopicDirectory& directory) {
  const Partitions nothing;
  const std::vector<Subscriber> members = subscribers_of(group, applicant, nothing);
  Resolver resolver(directory);
  std::vector<const Subscription*> votes;
  for (const Subscriber& member : members) {
    resolver.add(member);
    votes.push_back(member.subscription);
  }
  std::vector<Partitions> shares =
      choose_assignor(votes) == range_assignor ? assign_range(resolver.input) : assign_uniform(resolver.input);
  Targets targets{{}, 0, std::move(resolver.names)};
  for (std::size_t i = 0; i < members.size(); ++i) {
    targets.partitions += shares[i].size();
    if (shares[i] != *members[i].previous) targets.changed.emplace(*members[i].id, std::move(shares[i]));
  }
  return targets;
}

}  // namespace edgelog::broker::group
