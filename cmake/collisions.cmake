# Exceptions to "one unit for each folder" (units.cmake). New code needs none: choose a name that is free in the folder.

# Files that compile on their own. The runner of the mutants names more.
list(APPEND EDGELOG_COMPILED_ALONE
  common/config/flags.cc
  common/json/writer.cc  # so that a program that only writes JSON does not load simdjson
  tests/unit/edge-agent/adapters/power_cut_vfs.cc)

# FILE:NAME, for each file-local name that another file of the same folder also has.
set(EDGELOG_COLLISIONS
  create_partitions.cc:Request create_partitions.cc:Response
  create_topics.cc:Request create_topics.cc:Response
  delete_topics.cc:Response
  describe_configs.cc:Request describe_configs.cc:Response
  describe_groups.cc:Response
  fetch.cc:Request fetch.cc:Response
  kafka_writer.cc:request_ms
  list_offsets.cc:Answer
  looks_test.cc:topic
  metadata.cc:Response
  mqtt_uplink.cc:test_patience
  offset_commit.cc:Request offset_commit.cc:Response
  offset_delete.cc:Response
  offset_fetch.cc:Request offset_fetch.cc:Response
  power_cut_test.cc:Outcome
  produce.cc:Answer produce.cc:wait_min
  read.cc:plain_bytes_max read.cc:storage_error
  shard.cc:held_max
  socket_test.cc:NoLog socket_test.cc:NoUplink
  sync_group.cc:answer
  thermostat.cc:day_ms thermostat.cc:hour_ms
  topics.cc:failure_pause
)
