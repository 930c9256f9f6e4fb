# Exceptions to "one unit for each folder" (units.cmake). New code needs none: choose a name that is free in the folder.

# Files that compile on their own.
set(EDGELOG_COMPILED_ALONE
  common/config/flags.cc
  common/json/writer.cc  # so that a program that only writes JSON does not load simdjson
  tests/unit/edge-agent/adapters/power_cut_vfs.cc)

# FILE:NAME, for each file-local name that another file of the same folder also has.
set(EDGELOG_COLLISIONS
  alter_partition_reassignments.cc:Request alter_partition_reassignments.cc:Response
  create_partitions.cc:Request create_partitions.cc:Response
  create_topics.cc:Request create_topics.cc:Response
  data_folder.cc:failed
  delete_topics.cc:Response
  describe_configs.cc:Request describe_configs.cc:Response
  describe_groups.cc:Response
  describe_log_dirs.cc:Response
  device_time_test.cc:now
  elect_leaders.cc:Request elect_leaders.cc:Response
  fetch.cc:Request fetch.cc:Response
  followers.cc:items_max
  health.cc:items_max
  kafka_writer.cc:request_ms
  list_partition_reassignments.cc:Request list_partition_reassignments.cc:Response
  list_offsets.cc:Answer
  log_store.cc:page_bytes
  looks_test.cc:topic
  metadata.cc:Response
  mqtt_proxy_test.cc:NoUplink
  mqtt_uplink.cc:test_patience
  offset_commit.cc:Request offset_commit.cc:Response
  offset_delete.cc:Response
  offset_fetch.cc:Request offset_fetch.cc:Response
  peers.cc:answer_timeout
  produce.cc:Answer produce.cc:wait_min
  read.cc:plain_bytes_max read.cc:storage_error
  replicas.cc:items_max
  restorer.cc:answer_timeout
  shard.cc:held_max
  socket_test.cc:NoLog socket_test.cc:NoUplink
  source.cc:bytes_at_once source.cc:records_at_once source.cc:turn
  sqlite_store.cc:declaration
  stdin_input.cc:chunk_bytes
  sqlite.cc:write_file
  sync_group.cc:answer
  thermostat.cc:day_ms thermostat.cc:hour_ms
  topics.cc:failure_pause
  webhook_sink.cc:turn
)
