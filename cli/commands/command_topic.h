#pragma once
// What `edgelog topic` does for topics that are for commands.
#include "cli/commands/call.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {

// `topic create --commands`. `wanted` holds the other flags and settings.
Status create_command_topic(Call& call, const NewTopic& wanted);
// `topic set --commands`.
Status set_commands(Call& call);
// After the deletion of such a topic, whose name is then free for events.
Status forget_command_topic(Cluster& cluster, const std::string& topic);
// Fails if the change would lose commands or their order, or let one be handed over twice.
Status check_change_spares_commands(Cluster& cluster, const std::string& topic, std::int64_t partitions,
                                    const SettingChanges& changes);

// How long the topic's commands may wait. Nothing if it is not for commands, or this login cannot tell. Afterwards the
// cluster knows all topics.
std::optional<Duration> wait_of_commands(Cluster& cluster, const std::string& topic);

}  // namespace edgelog::ops::cli
