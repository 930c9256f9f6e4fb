# ctest is the one registry of tests; ./run picks them by label: unit, decoders, lint, sim, seeds, compat, e2e; fuzz
# and full take long.
edgelog_library(tests/support DEPENDS common_port cloud-broker_partition)  # what tests and simulators share: the simulated disk
if(EDGELOG_FUZZ)
  add_subdirectory(fuzz)
  return()
endif()
add_subdirectory(bench)
if(NOT EDGELOG_TESTS)
  message(STATUS "programs only, no tests")
  return()
endif()
add_subdirectory(unit)
add_subdirectory(property)
add_subdirectory(sim)
add_subdirectory(fuzz)
add_subdirectory(lint)
add_subdirectory(compat)

find_program(PYTHON3 python3 HINTS /usr/bin REQUIRED)
edgelog_script(deploy.mosquitto LABEL unit COMMAND ${PYTHON3} tests/deploy/mosquitto_test.py)
edgelog_script(deploy.run LABEL unit COMMAND ${PYTHON3} tests/deploy/run_test.py)
edgelog_script(deploy.messages LABEL e2e COMMAND ${PYTHON3} tests/deploy/messages_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(deploy.stack LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/deploy/stack_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(deploy.compose LABEL full TIMEOUT 600 COMMAND ${PYTHON3} tests/deploy/compose_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(deploy.compose.apache_kafka LABEL full TIMEOUT 600
  COMMAND ${PYTHON3} tests/deploy/compose_test.py --bin ${CMAKE_BINARY_DIR}/bin --profile kafka)
foreach(part command api)
  set(suite ${PYTHON3} tests/cli/${part}_test.py --bin ${CMAKE_BINARY_DIR}/bin)
  edgelog_script(cli.${part} LABEL e2e COMMAND ${suite})
  edgelog_script(cli.${part}.apache_kafka LABEL full TIMEOUT 900 COMMAND ${suite} --log apache-kafka)
endforeach()
foreach(part browser login monitoring)
  edgelog_script(cli.${part} LABEL full TIMEOUT 900 COMMAND ${PYTHON3} tests/cli/${part}_test.py --bin ${CMAKE_BINARY_DIR}/bin)
endforeach()
edgelog_script(compat LABEL compat TIMEOUT 1800 COMMAND ${PYTHON3} tests/compat/run.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(compat.placement LABEL compat TIMEOUT 300 COMMAND ${PYTHON3} tests/compat/placement.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(compat.cluster LABEL compat TIMEOUT 300
  COMMAND ${PYTHON3} tests/compat/run.py --bin ${CMAKE_BINARY_DIR}/bin --nodes 3)
edgelog_script(compat.cluster.all LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/compat/run.py --bin ${CMAKE_BINARY_DIR}/bin --nodes 3 --full)
edgelog_script(compat.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/compat/run.py --bin ${CMAKE_BINARY_DIR}/bin --target apache)
edgelog_script(e2e.short LABEL e2e TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/run.py --short --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.acknowledged.kills LABEL e2e TIMEOUT 300
  COMMAND ${PYTHON3} tests/e2e/acknowledged.py --bin ${CMAKE_BINARY_DIR}/bin kills-numbered)
edgelog_script(e2e.acknowledged.resends LABEL e2e TIMEOUT 300
  COMMAND ${PYTHON3} tests/e2e/acknowledged.py --bin ${CMAKE_BINARY_DIR}/bin resends offline)
edgelog_script(e2e.acknowledged.long LABEL full TIMEOUT 3600
  COMMAND ${PYTHON3} tests/e2e/acknowledged.py --bin ${CMAKE_BINARY_DIR}/bin --long)
edgelog_script(e2e.subscribing LABEL e2e TIMEOUT 300
  COMMAND ${PYTHON3} tests/e2e/subscribing.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.mqtt_inputs LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/mqtt_inputs.py --bin ${CMAKE_BINARY_DIR}/bin lamp sleeps wills treated refusal full_log tls)
edgelog_script(e2e.mqtt_inputs.all LABEL full TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/mqtt_inputs.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.proxy_differential LABEL e2e
  COMMAND ${PYTHON3} tests/e2e/proxy_differential.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.proxy_differential.long LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/proxy_differential.py --bin ${CMAKE_BINARY_DIR}/bin --seeds 300)
edgelog_script(e2e.released LABEL e2e TIMEOUT 300 COMMAND ${PYTHON3} tests/e2e/released.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.released.cluster LABEL e2e COMMAND ${PYTHON3} tests/e2e/released_cluster.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.faults LABEL e2e TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/faults.py --bin ${CMAKE_BINARY_DIR}/bin bad_config bad_input few_descriptors garbage second_process)
edgelog_script(e2e.cluster LABEL e2e TIMEOUT 600 THROUGH ${PYTHON3} tests/e2e/librdkafka.py
  COMMAND ${PYTHON3} tests/e2e/cluster.py --bin ${CMAKE_BINARY_DIR}/bin --seconds 60)
edgelog_script(e2e.servers LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/servers.py --bin ${CMAKE_BINARY_DIR}/bin --once kill freeze)
edgelog_script(e2e.servers.all LABEL full TIMEOUT 1800 COMMAND ${PYTHON3} tests/e2e/servers.py --bin ${CMAKE_BINARY_DIR}/bin --ipv6)
edgelog_script(e2e.mishaps LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/mishaps.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.upgrading LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/e2e/upgrading.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.topics LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/topics_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.growing LABEL e2e TIMEOUT 300 COMMAND ${PYTHON3} tests/e2e/growing.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.moving LABEL e2e TIMEOUT 300 THROUGH ${PYTHON3} tests/e2e/librdkafka.py
  COMMAND ${PYTHON3} tests/e2e/moving.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.moving.java LABEL full TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/moving.py --bin ${CMAKE_BINARY_DIR}/bin --java)
edgelog_script(e2e.posting LABEL e2e TIMEOUT 600 COMMAND ${PYTHON3} tests/e2e/posting.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.posting.long LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/posting.py --bin ${CMAKE_BINARY_DIR}/bin --posts 100000 --kills 10 -k kills)
edgelog_script(e2e.import LABEL e2e COMMAND ${PYTHON3} tests/e2e/import_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.full_disk LABEL e2e TIMEOUT 600
  COMMAND ${PYTHON3} tests/e2e/faults.py --bin ${CMAKE_BINARY_DIR}/bin broker_disk_full agent_disk_full)
edgelog_script(e2e.apache_kafka.cluster LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/run.py --short --log apache-kafka --nodes 3 --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.kafka_logins LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/kafka_logins.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(power_cuts LABEL full TIMEOUT 3600 COMMAND ${PYTHON3} tests/power_cuts.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.soak LABEL full TIMEOUT 5400
  COMMAND ${PYTHON3} tests/e2e/soak.py --bin ${CMAKE_BINARY_DIR}/bin --minutes 60)
edgelog_script(e2e.scenarios LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/scenarios.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(e2e.scenarios.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/e2e/scenarios.py --bin ${CMAKE_BINARY_DIR}/bin --log apache-kafka)
edgelog_script(connect LABEL e2e TIMEOUT 900 COMMAND ${PYTHON3} tests/connect/run.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(connect.property LABEL e2e COMMAND ${PYTHON3} tests/connect/property.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(connect.property.long LABEL full TIMEOUT 3600
  COMMAND ${PYTHON3} tests/connect/property.py --bin ${CMAKE_BINARY_DIR}/bin --seed 16 --schemas 200)
edgelog_script(connect.house LABEL full TIMEOUT 3600
  COMMAND ${PYTHON3} tests/connect/run.py --bin ${CMAKE_BINARY_DIR}/bin --full house_is_copied_once_whoever_is_killed
    the_java_worker_runs_on_our_log)
edgelog_script(streams.try LABEL unit COMMAND ${PYTHON3} tests/streams/try_test.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(streams LABEL e2e COMMAND ${PYTHON3} tests/streams/run.py --bin ${CMAKE_BINARY_DIR}/bin)
edgelog_script(streams.cluster LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/streams/run.py --bin ${CMAKE_BINARY_DIR}/bin --all --log cluster)
edgelog_script(streams.apache_kafka LABEL full TIMEOUT 1800
  COMMAND ${PYTHON3} tests/streams/run.py --bin ${CMAKE_BINARY_DIR}/bin --all --log apache-kafka)
# Preloaded into programs whose disk is to fail; without sanitizers, which must be loaded first.
add_library(sync_shim MODULE e2e/sync_shim.cc)
target_compile_features(sync_shim PRIVATE cxx_std_20)
target_link_libraries(sync_shim PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(sync_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
edgelog_script(e2e.failed_sync LABEL full TIMEOUT 900
  COMMAND ${PYTHON3} tests/e2e/failed_sync.py --bin ${CMAKE_BINARY_DIR}/bin)
file(GLOB suites CONFIGURE_DEPENDS suites/*.cmake)
foreach(suite IN LISTS suites)
  include(${suite})
endforeach()
