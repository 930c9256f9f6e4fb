// The rules of the APIs that list, create, delete and configure topics.
#include "cloud-broker/server/handlers/rules.h"
#include "cloud-broker/server/handlers/rules_shared.h"
#include "common/audit/entry.h"
#include "common/wire/alter_configs.h"
#include "common/wire/create_partitions.h"
#include "common/wire/create_topics.h"
#include "common/wire/delete_topics.h"
#include "common/wire/describe_configs.h"
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/metadata.h"
#include "common/wire/operator_configs.h"

namespace edgelog::broker::rules {

namespace {

using ListedTopic = wire::MetadataResponse::Topic;
using DeletedTopic = wire::DeleteTopicsResponse::Topic;

bool demands_creation(Guard& guard, const std::string& topic) {
  return (topic != audit::topic && guard.permit().allows(Operation::create, Resource::cluster)) ||
         guard.demands(Operation::create, Resource::topic, topic);
}

std::optional<ListedTopic> metadata_denial(Guard& guard, const wire::MetadataRequest::Topic& wanted, bool creates) {
  const Controller& controller = guard.world().controller;
  ListedTopic denied;
  denied.error_code = ErrorCode::topic_authorization_failed;
  if (!wanted.name || wanted.topic_id != Uuid{}) {
    const Topic* const known = controller.find(wanted.topic_id);
    if (known == nullptr || guard.demands(Operation::describe, Resource::topic, known->name)) return std::nullopt;
    denied.topic_id = wanted.topic_id;
    return denied;
  }
  if (guard.demands(Operation::describe, Resource::topic, *wanted.name) &&
      (!creates || controller.find(*wanted.name) != nullptr || demands_creation(guard, *wanted.name)))
    return std::nullopt;
  denied.name = wanted.name;
  return denied;
}

// Whoever may not describe a topic learns neither its name nor whether it exists.
std::optional<DeletedTopic> deletion_denial(Guard& guard, const std::optional<std::string>& name, const Uuid& id) {
  const Topic* const known = name ? guard.world().controller.find(*name) : guard.world().controller.find(id);
  if (!name && known == nullptr) return std::nullopt;
  const std::string& topic = name ? *name : known->name;
  if (topic != audit::topic && guard.permit().allows(Operation::remove, Resource::cluster)) return std::nullopt;
  const bool visible = guard.permit().allows(Operation::describe, Resource::topic, topic);
  if (visible && known == nullptr)
    return DeletedTopic{name, id, ErrorCode::unknown_topic_or_partition, "This server does not host this topic."};
  if ((visible || !name || guard.demands(Operation::describe, Resource::topic, topic)) &&
      guard.demands(Operation::remove, Resource::topic, topic))
    return std::nullopt;
  return DeletedTopic{visible ? topic : name, id, ErrorCode::topic_authorization_failed, denial_text(Resource::topic)};
}

// For Guard::filter(). Everything but topics and groups belongs to the cluster.
template <class Out>
auto config_denial(Guard& guard, Operation operation) {
  return [&guard, operation](const auto& wanted) -> std::optional<Out> {
    constexpr std::int8_t topic_type = 2, group_type = 32;
    const Resource resource = wanted.resource_type == topic_type   ? Resource::topic
                              : wanted.resource_type == group_type ? Resource::group
                                                                   : Resource::cluster;
    if (guard.demands(operation, resource, resource == Resource::cluster ? access::cluster_name : wanted.resource_name))
      return std::nullopt;
    Out out;
    out.error_code = denial_of(resource);
    out.error_message = denial_text(resource);
    out.resource_type = wanted.resource_type;
    out.resource_name = wanted.resource_name;
    return out;
  };
}

}  // namespace

bool admit(Guard& guard, wire::MetadataRequest& request) {
  const bool all = !request.topics || (guard.version() == 0 && request.topics->empty());
  std::vector<ListedTopic> denied;
  if (!all) {
    const bool creates = request.allow_auto_topic_creation && guard.world().settings.auto_create_topics;
    denied = Guard::take_denied<ListedTopic>(
        *request.topics, [&](const auto& wanted) { return metadata_denial(guard, wanted, creates); });
  }
  const bool emptied = !all && request.topics->empty();  // which version 0 takes for all
  guard.amend<wire::MetadataResponse>([permit = guard.permit(), denied, emptied](wire::MetadataResponse& response) {
    std::erase_if(response.topics, [&](const ListedTopic& topic) {
      return emptied || (topic.name && !permit.allows(Operation::describe, Resource::topic, *topic.name));
    });
    for (ListedTopic& topic : response.topics)
      topic.topic_authorized_operations =
          permit.narrow(topic.topic_authorized_operations, Resource::topic, topic.name.value_or(""));
    response.topics.insert(response.topics.end(), denied.begin(), denied.end());
    response.cluster_authorized_operations = permit.narrow_cluster(response.cluster_authorized_operations);
  });
  return true;
}

bool admit(Guard& guard, wire::CreateTopicsRequest& request) {
  using Out = wire::CreateTopicsResponse::Topic;
  guard.amend<wire::CreateTopicsResponse>([permit = guard.permit()](wire::CreateTopicsResponse& response) {
    for (Out& topic : response.topics) {
      if (topic.error_code != ErrorCode::none ||
          permit.allows(Operation::describe_configs, Resource::topic, topic.name))
        continue;
      topic.topic_config_error_code = ErrorCode::topic_authorization_failed;
      topic.num_partitions = topic.replication_factor = -1;
      topic.configs.emplace();
    }
  });
  return guard.filter(request.topics, &wire::CreateTopicsResponse::topics,
                      [&](const auto& topic) -> std::optional<Out> {
                        if (demands_creation(guard, topic.name)) return std::nullopt;
                        Out out;
                        out.name = topic.name;
                        out.error_code = ErrorCode::topic_authorization_failed;
                        out.error_message = "Authorization failed.";
                        out.configs.emplace();
                        return out;
                      });
}

// A version has one of the two lists.
bool admit(Guard& guard, wire::DeleteTopicsRequest& request) {
  constexpr auto answers = &wire::DeleteTopicsResponse::topics;
  return guard.filter(request.topic_names, answers, [&](const std::string& name) {
    return deletion_denial(guard, name, {});
  }) && guard.filter(request.topics, answers, [&](const auto& topic) {
    return deletion_denial(guard, topic.name, topic.topic_id);
  });
}

bool admit(Guard& guard, wire::CreatePartitionsRequest& request) {
  using Out = wire::CreatePartitionsResponse::Topic;
  return guard.filter(request.topics, &wire::CreatePartitionsResponse::results,
                      [&](const auto& topic) -> std::optional<Out> {
                        if (guard.demands(Operation::alter, Resource::topic, topic.name)) return std::nullopt;
                        return Out{topic.name, ErrorCode::topic_authorization_failed, std::nullopt};
                      });
}

bool admit(Guard& guard, wire::DescribeConfigsRequest& request) {
  // A broker's states are like the sizes that DescribeLogDirs tells, and need the same right.
  const auto asks_for_states = [](const wire::DescribeConfigsRequest::Resource& wanted) {
    constexpr std::int8_t broker_type = 4;
    const auto& keys = wanted.configuration_keys;
    return wanted.resource_type == broker_type && keys && !keys->empty() &&
           std::ranges::all_of(*keys, [](const std::string& key) { return key.starts_with(wire::state_prefix); });
  };
  return guard.filter(request.resources, &wire::DescribeConfigsResponse::results, [&](const auto& wanted) {
    const auto& keys = wanted.configuration_keys;
    if (keys && std::ranges::count(*keys, wire::audit_erasures_state) > 0) {
      if (!guard.permit().allows(Operation::read, Resource::topic, audit::topic))
        return config_denial<wire::DescribeConfigsResponse::Resource>(guard, Operation::alter)(wanted);
      if (keys->size() == 1) return std::optional<wire::DescribeConfigsResponse::Resource>();
    }
    const Operation needed = asks_for_states(wanted) ? Operation::describe : Operation::describe_configs;
    return config_denial<wire::DescribeConfigsResponse::Resource>(guard, needed)(wanted);
  });
}

bool admit(Guard& guard, wire::AlterConfigsRequest& request) {
  return guard.filter(request.resources, &wire::AlterConfigsResponse::topics,
                      config_denial<wire::AlteredResource>(guard, Operation::alter_configs));
}

bool admit(Guard& guard, wire::IncrementalAlterConfigsRequest& request) {
  return guard.filter(request.resources, &wire::IncrementalAlterConfigsResponse::topics,
                      config_denial<wire::AlteredResource>(guard, Operation::alter_configs));
}

}  // namespace edgelog::broker::rules
