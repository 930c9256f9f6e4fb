#include "common/wire/apis.h"

#include <algorithm>
#include <array>

#include "common/wire/all.h"
#include "common/wire/backup.h"

namespace edgelog::wire {
namespace {

constexpr std::array table{
    produce_api,
    fetch_api,
    list_offsets_api,
    metadata_api,
    offset_commit_api,
    offset_fetch_api,
    find_coordinator_api,
    join_group_api,
    heartbeat_api,
    leave_group_api,
    sync_group_api,
    describe_groups_api,
    list_groups_api,
    sasl_handshake_api,
    api_versions_api,
    create_topics_api,
    delete_topics_api,
    delete_records_api,
    init_producer_id_api,
    offset_for_leader_epoch_api,
    describe_configs_api,
    alter_configs_api,
    describe_log_dirs_api,
    sasl_authenticate_api,
    create_partitions_api,
    delete_groups_api,
    incremental_alter_configs_api,
    elect_leaders_api,
    alter_partition_reassignments_api,
    list_partition_reassignments_api,
    offset_delete_api,
    describe_cluster_api,
    add_partitions_to_txn_api,
    add_offsets_to_txn_api,
    end_txn_api,
    write_txn_markers_api,
    txn_offset_commit_api,
    describe_acls_api,
    describe_client_quotas_api,
    alter_client_quotas_api,
    describe_quorum_api,
    describe_producers_api,
    describe_transactions_api,
    list_transactions_api,
    consumer_group_heartbeat_api,
    consumer_group_describe_api,
    describe_user_scram_credentials_api,
    delete_acls_api,
    create_acls_api,
    alter_user_scram_credentials_api,
};

}  // namespace

std::span<const Api> apis() { return table; }

const Api* find_api(std::int16_t key) {
  if (key == backup_api.key) return &backup_api;
  const auto found = std::find_if(table.begin(), table.end(), [key](const Api& api) { return api.key == key; });
  return found == table.end() ? nullptr : &*found;
}

}  // namespace edgelog::wire
